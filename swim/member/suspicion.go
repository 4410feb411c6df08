package member

import (
	"math"
	"math/bits"
	"net/netip"
	"slices"
	"time"
)

// A Suspicion is the time that a suspect has to refute. It starts long, and each
// independent accuser makes it shorter (Lifeguard §IV-B).
type Suspicion struct {
	Start    time.Duration
	Refused  time.Duration // when it refused a connection of ours; zero: it did not
	Silent   time.Duration // when we last asked it, if it did not answer us before; zero: it is others who accuse it
	Asked    time.Duration // when we asked it because others accuse it, and not enough of them
	Accusers []string
	Health   int8  // our local health score when we accused it
	Refusals uint8 // a bit for each of the Accusers that it has refused, if they can be believed
	Declared bool  // somebody says that it is dead already
	Crowd    bool  // there were other suspects at the same time; only for reports
	Crashed  bool  // it has closed its idle connection to us, refuses new ones, and has not pinged us since
	NoGossip bool  // it refuses connections, and no confirmation can reach us because UDP does not
	CutOff   bool  // nobody answered us when it was declared dead
}

// unconfirmedMult is how many times longer a suspicion lasts that nobody confirms (Lifeguard §V-C).
const unconfirmedMult = 6

// SuspicionTimeout is how long a suspect among n members has after c confirmations, when
// k of them bring it down to its minimum:
//
//	min = SuspicionMult × max(1, log10 n) × ProbeInterval
//	max = 6 × min
//	max − (max − min) × ln(c + 1) / ln(k + 1)
//
// If the program says which pause is forgiven, it is as long as that.
func (cfg Config) SuspicionTimeout(n, c, k int) time.Duration {
	if cfg.ForgivenPause > 0 {
		return cfg.ForgivenPause
	}
	least := float64(cfg.SuspicionMult) * max(1, math.Log10(float64(n))) * float64(cfg.ProbeInterval)
	least = min(least, float64(Never/unconfirmedMult/2)) // more would overflow
	if c >= k {
		return time.Duration(least)
	}
	most := unconfirmedMult * least
	return time.Duration(most - (most-least)*math.Log(float64(c+1))/math.Log(float64(k+1)))
}

// expectedConfirmations is how many members can confirm a suspicion. The dead and other suspects cannot. Nor can members that have
// come since we last heard the suspect: if it was dead by then, it has never answered them, and they do not list it.
func (t *Table) expectedConfirmations(m *Member) (count int) {
	if t.cfg.Rules != Nekton {
		return min(t.cfg.Confirmations, len(t.ring)-2)
	}
	if t.elders == nil {
		t.elders = make([]time.Duration, 0, t.cfg.Confirmations+1)
		for _, o := range t.ring {
			if o != t.self && o.State == Alive {
				i, _ := slices.BinarySearch(t.elders, o.Came)
				t.elders = slices.Insert(t.elders, i, o.Came)
				t.elders = t.elders[:min(len(t.elders), t.cfg.Confirmations)]
			}
		}
	}
	count, _ = slices.BinarySearch(t.elders, m.Heard)
	return count
}

// deadline is when a suspect is dead, if it has not refuted. The first accuser has begun the suspicion, and all others confirm it.
func (t *Table) deadline(m *Member) time.Duration {
	s, k := &m.Suspicion, t.expectedConfirmations(m)
	if s.Declared || t.CutOff || s.NoGossip {
		k = 0 // nobody has to confirm, or nobody can
	}
	end := s.Start + t.cfg.SuspicionTimeout(len(t.ring), len(s.Accusers)-1, k)
	if s.Declared && s.Silent > 0 && t.cfg.BelieveDeaths {
		return s.Start
	}
	if t.hasCrashed(m) {
		return min(end, max(s.Start, s.Refused)+t.cfg.ProbeInterval/quickPart)
	}
	if t.isReplaced(m) {
		end = min(end, s.Start+t.cfg.ProbeInterval)
	}
	if s.Asked > 0 {
		end = max(end, s.Asked+t.cfg.ProbeInterval)
	}
	return end
}

// nextQuestion is when to ask a suspect once more. If it did not answer us, we ask in each period, until there is less
// than a period left: it may not have heard of the suspicion, and there may be a way to it that we have not tried.
// If others accuse it, we ask at the end, if fewer members have confirmed the suspicion than could have.
func (t *Table) nextQuestion(m *Member) time.Duration {
	if t.cfg.ProbeInterval <= 0 || t.cfg.Rules != Nekton {
		return Never // nobody probes, and there is no pause between two questions
	}
	s, end := &m.Suspicion, t.deadline(m)
	if last := max(s.Start, s.Silent, s.Asked); s.Declared && m.Refused && s.Refused == 0 && t.cfg.BelieveRefusals && !t.Encrypted {
		// In clear, only our own refusal counts, and a lost segment may hold it up.
		if again := last + max(t.cfg.ProbeInterval/quickPart, last-s.Start); again < end {
			return again
		}
	}
	switch {
	case s.Declared || t.hasCrashed(m) || t.isReplaced(m):
		return Never
	case s.Silent > 0 && s.Silent+2*t.cfg.ProbeInterval <= end && !t.CutOff:
		return s.Silent + t.cfg.ProbeInterval
	case s.Silent > 0 && s.Refused > 0 && t.cfg.BelieveRefusals && s.Silent+t.cfg.ProbeInterval/2 <= end:
		return max(s.Silent+t.cfg.ProbeInterval/4, end-t.cfg.ProbeInterval) // its host is up, and the firewall may open at any moment
	case t.CutOff:
		return Never
	case t.cfg.ForgivenPause > 0 && s.Silent == 0 && s.Asked == 0:
		return max(s.Start, end-t.cfg.ProbeInterval) // so that the answer is here in time
	case s.Silent == 0 && s.Asked == 0 && len(s.Accusers) <= t.expectedConfirmations(m):
		return end
	}
	return Never
}

// hasCrashed reports whether the process of a suspect has exited. A refused connection alone does not show that, because a firewall
// refuses too. Either the suspect has also closed its idle connection to us (see package swim, crash.go), or another member has
// already given it the time to refute, and declared it dead.
func (t *Table) hasCrashed(m *Member) bool {
	s := &m.Suspicion
	return t.cfg.BelieveRefusals && s.Refused > 0 && (s.Crashed || s.Declared)
}

// isReplaced reports whether another member has taken the address of a suspect since we last heard the suspect, as after a restart
// under a new name. This is asked after each input, so heirs caches when the last member came to an address.
func (t *Table) isReplaced(m *Member) bool {
	if !t.cfg.BelieveRefusals || t.latest <= m.Heard {
		return false
	}
	came, known := t.heirs[m.Addr]
	if !known {
		for _, o := range t.ring {
			if o.Addr == m.Addr && o.State == Alive {
				came = max(came, o.Came)
			}
		}
		if t.heirs == nil {
			t.heirs = map[netip.AddrPort]time.Duration{}
		}
		t.heirs[m.Addr] = came
	}
	return came > m.Heard
}

// quickPart is the fraction of a protocol period that a suspect has to refute when it seems to have crashed. A live process has seen
// the connection close too, and has already sent a ping.
const quickPart = 10

// enoughRefusals is how many members have to say that a suspect refuses them until that counts as if it had refused us. They are
// believed only if everything is encrypted. By then, its host may be gone: containers take their address away with the process.
const enoughRefusals = 3

// confirm counts another accuser, and deadline is earlier from then on. Only accusers that we hold alive ourselves count. The first
// that was refused lets us try to connect, too.
func (t *Table) confirm(now time.Duration, m *Member, c Claim) Change {
	s, accuser := &m.Suspicion, t.members[c.From]
	try := c.Refused && !m.Refused && c.From != t.self.Name
	wanted := len(s.Accusers) <= t.cfg.Confirmations || c.Refused && t.wantsRefusals(s)
	news := accuser != nil && accuser.State == Alive && !slices.Contains(s.Accusers, c.From) && wanted
	if news {
		if s.Accusers[0] == "" { // a table of memberlist names none: it may have been this one
			s.Accusers[0] = c.From
		} else {
			s.Accusers = append(s.Accusers, c.From)
		}
	}
	news = t.countRefusal(now, m, c) || news
	if news || try {
		m.From = c.From                                    // others know the earlier accusers
		m.Refused = c.Refused || m.Refused && !t.Encrypted // who can be believed speaks for itself alone
	}
	return Change{Member: *m, Was: Suspect, News: news, Check: try}
}

// wantsRefusals reports whether it matters that a suspect has refused one more of its accusers.
func (t *Table) wantsRefusals(s *Suspicion) bool {
	return t.Encrypted && bits.OnesCount8(s.Refusals) < enoughRefusals
}

// countRefusal counts that a suspect has refused an accuser, and reports whether others have to hear it.
func (t *Table) countRefusal(now time.Duration, m *Member, c Claim) (news bool) {
	s := &m.Suspicion
	i := slices.Index(s.Accusers, c.From)
	if !c.Refused || !t.wantsRefusals(s) || i < 0 || s.Refusals>>i&1 == 1 {
		return false
	}
	if s.Refusals |= 1 << i; !t.wantsRefusals(s) {
		t.Refused(now, m.Name)
	}
	return true
}

// Refused notes that a suspect refused a connection of ours.
func (t *Table) Refused(now time.Duration, name string) {
	if m := t.members[name]; m != nil && m.State == Suspect && m.Suspicion.Refused == 0 {
		m.Suspicion.Refused = now
	}
}

// CrashedAt notes that a suspect has closed its idle connection to us, and has refused a new one now. Earlier refusals do not count
// against the time that it has to object.
func (t *Table) CrashedAt(now time.Duration, name string) {
	if m := t.members[name]; m != nil && m.State == Suspect && !m.Suspicion.Crashed {
		m.Suspicion.Crashed, m.Suspicion.Refused = true, now
	}
}

// NoGossip notes that the suspicion of a member cannot be confirmed, so that it lasts the minimum timeout.
func (t *Table) NoGossip(name string) {
	if m := t.members[name]; m != nil && m.State == Suspect {
		m.Suspicion.NoGossip = true
	}
}

// Pinged notes that a member has pinged us. If it is suspect, it has the usual time to refute.
func (t *Table) Pinged(name string) {
	if len(t.suspects) == 0 {
		return // as most of the time
	}
	if m := t.members[name]; m != nil {
		m.Suspicion.Crashed = false
	}
}
