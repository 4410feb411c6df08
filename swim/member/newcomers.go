package member

import (
	"net/netip"
	"slices"
	"time"
)

// Extension: newcomers. A member that joins after another has failed never lists the failed one, so it neither probes it nor confirms
// its suspicion. Relying on such members would make a suspicion last up to six times as long when a container is replaced.
type newcomers struct {
	latest   time.Duration                    // when a member was last added
	earliest []time.Duration                  // a cache: when the first K of the alive members were added; nil: not computed
	byAddr   map[netip.AddrPort]time.Duration // a cache of latestArrivalAt
}

func (t *Table) noteArrival(now time.Duration, m, was *Member) {
	if m.State == Alive || was.State == Alive {
		t.newcomers.earliest = nil
		clear(t.newcomers.byAddr)
	}
	if m.State.Live() && (!was.State.Live() || m.Stamp.Life != was.Stamp.Life) {
		m.Came, m.Heard = now, now
		if m != t.self {
			t.newcomers.latest = now
		}
	}
}

// Heard records a message from a member.
func (t *Table) Heard(now time.Duration, name string) {
	if m := t.members[name]; m != nil {
		m.Heard = now
	}
}

// expectedConfirmations returns how many confirmations of a suspicion can arrive, where Lifeguard expects k.
func (t *Table) expectedConfirmations(m *Member, k int) int {
	if t.cfg.Rules != Nekton {
		return k
	}
	if m.Suspicion.Declared || m.Suspicion.NoGossip || t.CutOff {
		return 0
	}
	n := &t.newcomers
	if n.earliest == nil {
		n.earliest = make([]time.Duration, 0, t.cfg.Confirmations+1)
		for _, o := range t.ring {
			if o != t.self && o.State == Alive {
				i, _ := slices.BinarySearch(n.earliest, o.Came)
				n.earliest = slices.Insert(n.earliest, i, o.Came)[:min(len(n.earliest)+1, t.cfg.Confirmations)]
			}
		}
	}
	k, _ = slices.BinarySearch(n.earliest, m.Heard)
	return k
}

// latestArrivalAt returns when an alive member was last added at an address, or zero.
func (t *Table) latestArrivalAt(addr netip.AddrPort) time.Duration {
	latest, cached := t.newcomers.byAddr[addr]
	if !cached {
		for _, m := range t.ring {
			if m.Addr == addr && m.State == Alive {
				latest = max(latest, m.Came)
			}
		}
		t.newcomers.byAddr[addr] = latest
	}
	return latest
}

// Before returns a view of the ring without the members that were added after a time. It shows only the ring.
func (v View) Before(came time.Duration) View {
	if v.t.newcomers.latest <= came {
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

// HasNewcomers reports whether another live member was added after a time.
func (v View) HasNewcomers(since time.Duration) bool {
	return v.t.newcomers.latest > since && slices.ContainsFunc(v.t.ring, func(m *Member) bool { return m != v.t.self && m.Came > since })
}
