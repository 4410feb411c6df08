package member

import (
	"net/netip"
	"slices"
	"time"
)

// Extension: newcomers. A member that joins after another has failed never lists the failed one, so it neither probes it nor confirms
// its suspicion. Relying on such members would make a suspicion last up to six times as long when a container is replaced.
type newcomers struct {
	latest   time.Duration               // when a member was last added
	earliest []*entry                    // a cache: the first K of the alive members, in the order of Came; nil: not computed
	byAddr   map[netip.AddrPort]arrivals // a cache of the alive members, kept only while there are suspects; nil: not computed
}

// arrivals describes the alive members at one address.
type arrivals struct {
	count  int
	latest time.Duration
}

func (t *Table) noteArrival(now time.Duration, m, was *entry) {
	if m.State.Live() && !was.isLiveInstance(m.Stamp.Life) {
		m.Came = now
		m.Heard = now
		if m != t.self {
			t.newcomers.latest = now
		}
	}
	t.updateCaches(m, was)
}

// updateCaches follows a change of state. It seldom drops a cache, since filling it again takes a pass over all members.
func (t *Table) updateCaches(m, was *entry) {
	n := &t.newcomers
	if slices.Contains(n.earliest, m) {
		n.earliest = nil
	}
	sharedItsAddr := was.State == Alive && n.byAddr[was.Addr].count > 1
	if len(t.suspects) == 0 || sharedItsAddr {
		n.byAddr = nil
	} else if was.State == Alive {
		delete(n.byAddr, was.Addr)
	}
	if n.earliest != nil {
		t.addToEarliest(m)
	}
	if n.byAddr != nil {
		n.addToAddr(m)
	}
}

func (t *Table) addToEarliest(o *entry) {
	if o != t.self && o.State == Alive {
		n := &t.newcomers
		n.earliest = slices.Insert(n.earliest, n.countBefore(o.Came+1), o)
		n.earliest = n.earliest[:min(len(n.earliest), t.cfg.Confirmations)]
	}
}

// countBefore returns how many of the earliest members were added before a time.
func (n *newcomers) countBefore(at time.Duration) (count int) {
	for count < len(n.earliest) && n.earliest[count].Came < at {
		count++
	}
	return count
}

func (n *newcomers) addToAddr(m *entry) {
	if m.State == Alive {
		at := n.byAddr[m.Addr]
		n.byAddr[m.Addr] = arrivals{at.count + 1, max(at.latest, m.Came)}
	}
}

// Heard records a message from a member.
func (t *Table) Heard(now time.Duration, name string) {
	if m := t.members[name]; m != nil {
		m.Heard = now
		t.retime(m)
	}
}

// expectedConfirmations returns how many confirmations of a suspicion can arrive, where Lifeguard expects k.
func (t *Table) expectedConfirmations(m *entry, k int) int {
	if t.cfg.Rules != Nekton {
		return k
	}
	noneCanArrive := m.Suspicion.NoGossip || t.CutOff
	if m.Suspicion.Declared || noneCanArrive {
		return 0
	}
	n := &t.newcomers
	if n.earliest == nil {
		n.earliest = make([]*entry, 0, t.cfg.Confirmations+1)
		for _, o := range t.ring {
			t.addToEarliest(o)
		}
	}
	return n.countBefore(m.Heard)
}

// latestArrivalAt returns when an alive member was last added at an address, or zero.
func (t *Table) latestArrivalAt(addr netip.AddrPort) time.Duration {
	n := &t.newcomers
	if n.byAddr == nil {
		n.byAddr = make(map[netip.AddrPort]arrivals, len(t.ring)-len(t.suspects))
		for _, m := range t.ring {
			n.addToAddr(m)
		}
	}
	return n.byAddr[addr].latest
}

// Before returns a view of the ring without the members that were added after a time. It shows only the ring.
func (v View) Before(came time.Duration) View {
	if v.t.newcomers.latest <= came {
		return v
	}
	t := &Table{self: v.t.self, ring: make([]*entry, 0, v.Live()), places: make([]uint64, 0, v.Live())}
	for i, m := range v.t.ring {
		if m == t.self || m.Came <= came {
			t.ring = append(t.ring, m)
			t.places = append(t.places, v.t.places[i])
		}
	}
	return View{t}
}

// HasNewcomers reports whether another live member was added after a time.
func (v View) HasNewcomers(since time.Duration) bool {
	return v.t.newcomers.latest > since && slices.ContainsFunc(v.t.ring, func(m *entry) bool { return m != v.t.self && m.Came > since })
}
