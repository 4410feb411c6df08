package member

import (
	"bytes"
	"net/netip"
	"slices"
	"time"
)

// Config holds the settings of a table.
type Config struct {
	Rules           Rules
	ProbeInterval   time.Duration  // the protocol period
	SuspicionMult   int            // how many of them a suspect has to refute
	ForgivenPause   time.Duration  // how long a suspect has to refute, at any size of the cluster; zero: SuspicionMult counts
	Confirmations   int            // this many make a suspicion as short as possible
	BelieveRefusals bool           // a refused connection shortens a suspicion
	BelieveDeaths   bool           // a death that others declare is believed when the member does not answer us, either
	TombstoneTTL    time.Duration  // how long the dead are remembered
	MaxMembers      int            // further members are not listed
	Networks        []netip.Prefix // where members may live; none: anywhere
}

// Never is later than any time.
const Never = time.Duration(1<<63 - 1)

// A Table holds what is known about all members, ourselves included.
type Table struct {
	CutOff    bool // nobody answers us: see Distrust
	Health    int  // our local health score when we last accused somebody
	Encrypted bool // only members with a key are heard, so what they say of each other can be believed

	// Deprecated: it is neither set nor read. A refused connection alone no longer shortens a suspicion.
	Through time.Duration

	cfg        Config
	self       *Member
	learned    bool   // our address, from a stream
	born       uint64 // the clock at our start, as in Life.Boot
	members    map[string]*Member
	ring       []*Member // the live, by place: all members have the same ring
	places     []uint64  // of those on the ring, so that a search need not visit their rows
	suspects   []*Member
	latest     time.Duration                    // when somebody came last
	elders     []time.Duration                  // when the first of the living came, as many as confirm a suspicion; nil: not known
	heirs      map[netip.AddrPort]time.Duration // see isReplaced
	buried     []*Member                        // the dead and those who left, oldest first
	verdicts   map[string]Suspicion             // why the dead are dead. Nothing here depends on it
	print      uint64                           // the sum of all members' shares
	sums       [Buckets]uint64                  // the same by buckets
	otherAddrs map[string]otherAddrs            // by member: see addrs.go
	host       []netip.AddrPort                 // the addresses of our host
}

// New makes the table of a member that knows nobody else.
func New(cfg Config, self Claim) *Table {
	t := &Table{cfg: cfg, members: map[string]*Member{}, born: self.Stamp.Boot}
	t.otherAddrs, t.verdicts = map[string]otherAddrs{}, map[string]Suspicion{}
	t.self = t.admit(self.Name)
	self.State, self.Stamp.Incarnation = Alive, max(1, self.Stamp.Incarnation)
	t.setState(0, t.self, self)
	return t
}

// admit returns the row of a member, and makes one for a new member.
func (t *Table) admit(name string) *Member {
	m := t.members[name]
	if m == nil {
		m = &Member{Claim: Claim{Name: name}, Place: Hash(name)}
		t.members[name] = m
	}
	return m
}

// setState is the only function that changes the state of a member.
func (t *Table) setState(now time.Duration, m *Member, c Claim) Change {
	was := m.Claim
	switch {
	case was.State == Suspect:
		t.suspects = remove(t.suspects, m)
	case was.State > Suspect:
		t.buried = remove(t.buried, m)
	}
	if was.State == Alive || c.State == Alive {
		t.elders, t.heirs = nil, nil
	}
	if c.State != Alive { // only the member itself says more than its state
		c.Addr, c.Named, c.Meta, c.Versions, c.Long = was.Addr, was.Named, was.Meta, was.Versions, was.Long
	}
	if c.Stamp.Life != was.Stamp.Life {
		m.Values = 0
	}
	if c.State.Live() && (!was.State.Live() || c.Stamp.Life != was.Stamp.Life) {
		if m.Came, m.Heard = now, now; m != t.self {
			t.latest = now
		}
	}
	if delete(t.verdicts, m.Name); c.State == Dead {
		why := m.Suspicion
		why.CutOff = t.CutOff
		t.verdicts[m.Name] = why
	}
	m.Claim, m.Since, m.Suspicion = c, now, Suspicion{}
	switch c.State {
	case Suspect:
		m.Suspicion = Suspicion{Start: now, Accusers: []string{c.From}}
		t.suspects = append(t.suspects, m)
		if len(t.suspects) > 1 { // the first may have been alone until now
			t.suspects[0].Suspicion.Crowd, m.Suspicion.Crowd = true, true
		}
	case Dead, Left:
		t.buried = append(t.buried, m)
	}
	if c.State.Live() != was.State.Live() {
		if i := t.position(m); c.State.Live() {
			t.ring, t.places = slices.Insert(t.ring, i, m), slices.Insert(t.places, i, m.Place)
		} else {
			t.ring, t.places = slices.Delete(t.ring, i, i+1), slices.Delete(t.places, i, i+1)
		}
	}
	t.updateSum(m)
	t.forgetSpoken(m)
	change := Change{
		Member: *m, Was: was.State, News: true,
		Restarted: was.State != Unknown && c.Stamp.Life != was.Stamp.Life, Updated: !bytes.Equal(was.Meta, c.Meta),
	}
	if was.State.Live() && c.Addr != was.Addr {
		change.Former = was
	}
	return change
}

// remove removes a member from a list that has it once. When many change at once, it is the first as a rule.
func remove(list []*Member, m *Member) []*Member {
	if i := slices.Index(list, m); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

// updateSum updates the fingerprint after a change of what others compare.
func (t *Table) updateSum(m *Member) {
	was := m.Sum
	if m.Sum = 0; m.State.Live() {
		m.Sum = Hash(m.Name, m.Stamp.Generation, m.Stamp.Boot, uint64(m.Stamp.Incarnation), m.Values)
	}
	t.print += m.Sum - was
	t.sums[m.Bucket()] += m.Sum - was
}

// Heard notes that something has come from a member.
func (t *Table) Heard(now time.Duration, name string) {
	if m := t.members[name]; m != nil {
		m.Heard = now
	}
}

// Publish notes a hash of what a member publishes.
func (t *Table) Publish(name string, values uint64) {
	if m := t.members[name]; m != nil && m.Values != values {
		m.Values = values
		t.updateSum(m)
	}
}

// Update changes what we say of ourselves.
func (t *Table) Update(now time.Duration, meta []byte) Change {
	if !t.self.State.Live() {
		return Change{}
	}
	c := t.self.Claim
	c.Meta = meta
	c.Stamp.Incarnation++
	return t.setState(now, t.self, c)
}

// Move notes that a stream has reached us at an address. It counts if we do not know ours, or if ours is one that
// only this host can reach. unreachable says that others answer us, and nobody pings us. Then an address that we have learned in
// this way is replaced, too.
func (t *Table) Move(now time.Duration, to netip.Addr, unreachable bool) Change {
	c, own := t.self.Claim, t.self.Addr.Addr()
	known := !own.IsUnspecified() && (!own.IsLoopback() || to.IsLoopback()) && (!t.learned || !unreachable || to.IsLoopback())
	if known || to == own || !to.IsValid() || !t.self.State.Live() {
		return Change{}
	}
	t.learned = true
	return t.Relocate(now, netip.AddrPortFrom(to, c.Addr.Port()))
}

// Leave marks us as Left.
func (t *Table) Leave(now time.Duration) Change {
	c := t.self.Claim
	c.State = Left
	return t.setState(now, t.self, c)
}

// Expire declares suspects dead when their time is over, and forgets members that died long ago. A
// suspect may have to be asked once more first.
func (t *Table) Expire(now time.Duration) (changes []Change) {
	for _, m := range slices.Clone(t.suspects) {
		question := t.nextQuestion(m)
		switch {
		case now >= t.deadline(m) && (question == Never || m.Suspicion.Asked > 0):
			c := m.Claim
			c.State, c.From, c.Refused = Dead, t.self.Name, m.Suspicion.Refused > 0
			changes = append(changes, t.setState(now, m, c))
		case now >= question:
			if s := &m.Suspicion; s.Silent > 0 {
				s.Silent = now
			} else {
				s.Asked = now
			}
			changes = append(changes, Change{Member: *m, Was: Suspect, Check: true})
		}
	}
	for len(t.buried) > 0 && (now >= t.buried[0].Since+t.cfg.TombstoneTTL || len(t.buried) > t.cfg.MaxMembers) {
		delete(t.members, t.buried[0].Name)
		delete(t.otherAddrs, t.buried[0].Name)
		delete(t.verdicts, t.buried[0].Name)
		t.buried = t.buried[1:]
	}
	return changes
}

// Next is when Expire has something to do.
func (t *Table) Next() time.Duration {
	next := Never
	for _, m := range t.suspects {
		at := t.nextQuestion(m)
		if at == Never || m.Suspicion.Asked > 0 { // else the end has to wait for the question
			at = min(at, t.deadline(m))
		}
		next = min(next, at)
	}
	if len(t.buried) > 0 {
		next = min(next, t.buried[0].Since+t.cfg.TombstoneTTL)
	}
	return next
}

// Forgive gives all suspects more time, after a stall in which we could not listen. No time is
// moved beyond now.
func (t *Table) Forgive(now, stall time.Duration) {
	for _, m := range t.suspects {
		s := &m.Suspicion
		s.Start = min(s.Start+stall, now)
		for _, at := range []*time.Duration{&s.Refused, &s.Silent, &s.Asked} {
			if *at > 0 {
				*at = min(*at+stall, now)
			}
		}
	}
}

// Distrust is called when nobody answers us. The likeliest cause is our own network. All members
// are suspects, with the shortest timeout, so that the owner soon learns that it has lost them.
func (t *Table) Distrust(now time.Duration) (changes []Change) {
	t.CutOff = true
	for _, m := range slices.Clone(t.ring) {
		if m != t.self && m.State == Alive {
			c := m.Claim
			c.State, c.From = Suspect, t.self.Name
			changes = append(changes, t.setState(now, m, c))
			m.Suspicion.Silent = now
		}
	}
	return changes
}

// TakeBack ends what Distrust began. Verdicts that we have reached since then were told to nobody,
// so the members need not refute them: suspects are alive again, and the dead are asked. A
// crash is another reason than silence, and stays one.
func (t *Table) TakeBack(now, since time.Duration) (changes []Change) {
	t.CutOff = false
	for _, m := range slices.Concat(t.suspects, t.buried) {
		if m.State == Left || m.From != t.self.Name || m.Since < since || t.hasCrashed(m) || t.isReplaced(m) {
			if m.State.Live() { // a suspect: we have not told it meanwhile, and its accusers may be gone
				changes = append(changes, Change{Member: *m, Was: Suspect, Check: true})
			}
			continue
		}
		c := m.Claim
		c.State, c.From, c.Refused = Alive, "", false
		if m.State == Suspect {
			change := t.setState(now, m, c)
			change.News = false
			changes = append(changes, change)
		} else {
			m.From = "" // nobody has told others
			changes = append(changes, Change{Member: Member{Claim: c}, Meet: true})
		}
	}
	return changes
}

// position is where a member stands on the ring, or would. Members of one place are in the order of their names.
func (t *Table) position(m *Member) int {
	i, _ := slices.BinarySearch(t.places, m.Place)
	for i < len(t.ring) && t.places[i] == m.Place && t.ring[i].Name < m.Name {
		i++
	}
	return i
}
