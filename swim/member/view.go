package member

import (
	"bytes"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

// A View shows the table to other parts of the protocol, which cannot change it.
type View struct{ t *Table }

// View returns a view of the table.
func (t *Table) View() View { return View{t} }

// Fingerprint is that of the live members, and never 0. It rides on every ping and ack. Members
// that disagree only about who is suspect have nothing to exchange.
func (v View) Fingerprint() uint64 { return max(v.t.print, 1) }

// Sums is the same by buckets. The sums of two tables show in which buckets they differ.
func (v View) Sums() []uint64 { return slices.Clone(v.t.sums[:]) }

// Self is what we say of ourselves.
func (v View) Self() Member { return *v.t.self }

// Answers reports whether we answer a ping for a name and a life; either may be empty. A member that has left
// answers only others that have left. So members that have missed its goodbye notice that it is gone.
func (v View) Answers(asker, name string, life Life) bool {
	self := v.t.self
	return (name == "" || name == self.Name) && (life == Life{} || life == self.Stamp.Life) &&
		(self.State.Live() || v.Get(asker).State == Left)
}

// Get returns a member; its state is Unknown if there is none of that name.
func (v View) Get(name string) Member {
	if m := v.t.members[name]; m != nil {
		return *m
	}
	return Member{}
}

// Verdict is how the suspicion of a dead member was when it ended.
func (v View) Verdict(name string) (s Suspicion, ok bool) {
	s, ok = v.t.verdicts[name]
	return s, ok
}

// ShortestDeadline is when the time of a suspect is over if enough members confirm the suspicion. It is Never for other members.
func (v View) ShortestDeadline(name string) time.Duration {
	m := v.t.members[name]
	if m == nil || m.State != Suspect {
		return Never
	}
	return m.Suspicion.Start + v.t.cfg.SuspicionTimeout(len(v.t.ring), 0, 0)
}

// Holds reports whether a claim says of a member what the table says.
func (v View) Holds(c *Claim) bool {
	m := v.t.members[c.Name]
	return m != nil && m != v.t.self && m.State == c.State && m.Stamp == c.Stamp
}

// Whose is the name of the member that has come last to an address, or else has gone last; empty if there was none.
func (v View) Whose(addr netip.AddrPort) string {
	last := &Member{}
	for _, list := range [2][]*Member{v.t.ring, v.t.buried} {
		for _, m := range list {
			if m.Addr == addr && (!last.State.Live() || m.State.Live() && m.Came >= last.Came) {
				last = m
			}
		}
	}
	return last.Name
}

// LivesOn reports whether a live member is on a host. The host is not valid if a transport cannot tell it.
func (v View) LivesOn(host netip.Addr) bool {
	return host.IsValid() && slices.ContainsFunc(v.t.ring, func(m *Member) bool { return m.Addr.Addr() == host || m.Says().Addr() == host })
}

// Len is the number of all members, also of those that are gone.
func (v View) Len() int { return len(v.t.members) }

// Live is the number of members alive or suspect, ourselves included.
func (v View) Live() int { return len(v.t.ring) }

// Others is the same without us.
func (v View) Others() int {
	if v.t.self.State.Live() {
		return len(v.t.ring) - 1
	}
	return len(v.t.ring)
}

// Suspects is the number of those who are suspect.
func (v View) Suspects() int { return len(v.t.suspects) }

// Position is where we stand on the ring of live members. All members that know of each
// other see the same ring.
func (v View) Position() int { return v.t.position(v.t.self) }

// At is the member that stands so many places after us on the ring.
func (v View) At(places int) Member {
	n := len(v.t.ring)
	return *v.t.ring[((v.Position()+places)%n+n)%n]
}

// Before shows the ring as it would be without the members that have come since a time. It shows nothing else.
func (v View) Before(came time.Duration) View {
	if v.t.latest <= came {
		return v
	}
	t := &Table{self: v.t.self, ring: make([]*Member, 0, v.Live()), places: make([]uint64, 0, v.Live())}
	for i, m := range v.t.ring {
		if m == t.self || m.Came <= came {
			t.ring, t.places = append(t.ring, m), append(t.places, v.t.places[i])
		}
	}
	return View{t}
}

// HasNewcomers reports whether another live member has come since a time.
func (v View) HasNewcomers(since time.Duration) bool {
	return v.t.latest > since && slices.ContainsFunc(v.t.ring, func(m *Member) bool { return m != v.t.self && m.Came > since })
}

// All yields every member: the live ones along the ring, then the dead and those who left.
func (v View) All() iter.Seq[Member] { return v.which(func(*Member) bool { return true }) }

// In yields those of some buckets, in the same order.
func (v View) In(buckets []uint8) iter.Seq[Member] {
	return v.which(func(m *Member) bool { return bytes.IndexByte(buckets, uint8(m.Bucket())) >= 0 })
}

func (v View) which(ok func(*Member) bool) iter.Seq[Member] {
	return func(yield func(Member) bool) {
		for _, list := range [][]*Member{v.t.ring, v.t.buried} {
			for _, m := range list {
				if ok(m) && !yield(*m) {
					return
				}
			}
		}
	}
}

// Pick draws up to k other live members that satisfy ok.
func (v View) Pick(rng *rand.Rand, k int, ok func(Member) bool) (picked []Member) {
	n := len(v.t.ring)
	if n == 0 {
		return nil
	}
	first, step := rng.IntN(n), 1+rng.IntN(n)
	for gcd(step, n) > 1 { // or some would be left out
		step = 1 + rng.IntN(n)
	}
	for i := 0; i < n && len(picked) < k; i++ {
		if m := v.t.ring[(first+i*step)%n]; m != v.t.self && ok(*m) {
			picked = append(slices.Grow(picked, min(k, n)-len(picked)), *m)
		}
	}
	return picked
}

func gcd(a, b int) int {
	for b > 0 {
		a, b = b, a%b
	}
	return a
}
