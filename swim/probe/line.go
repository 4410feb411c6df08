package probe

import (
	"net/netip"
	"slices"

	"github.com/nekton-go/nekton/swim/member"
)

// A stranger waits to be asked.
type stranger struct {
	member member.Claim
	why    Reason
}

// A line holds strangers in the order of the ring. There may be thousands, so each arc of the ring has a short list of its own.
type line struct {
	arcs [1 << arcBits][]placed
	len  int
}

type placed struct {
	place uint64 // on the ring
	*stranger
}

const (
	arcBits    = 6       // the first bits of a place say in which arc it is
	maxWaiting = 1 << 14 // strangers in a line; if there are more, half of them are dropped
)

func arcOf(place uint64) int { return int(place >> (64 - arcBits)) }

// find returns a stranger that waits, or nil.
func (l *line) find(name string, addr netip.AddrPort) *stranger {
	place := member.Hash(name)
	for _, q := range l.arcs[arcOf(place)] {
		if q.place == place && q.member.Name == name && q.member.Addr == addr {
			return q.stranger
		}
	}
	return nil
}

// after returns the first stranger from a place on, round the ring; nil if there is none.
func (l *line) after(place uint64) *stranger {
	for i := range len(l.arcs) + 1 {
		for _, q := range l.arcs[(arcOf(place)+i)%len(l.arcs)] {
			if i > 0 || q.place >= place {
				return q.stranger
			}
		}
	}
	return nil
}

func (l *line) add(q *stranger) {
	place := member.Hash(q.member.Name)
	arc, i := &l.arcs[arcOf(place)], 0
	for i < len(*arc) && (*arc)[i].place <= place {
		i++
	}
	*arc = slices.Insert(*arc, i, placed{place, q})
	if l.len++; l.len > maxWaiting {
		for i, arc := range l.arcs {
			l.len -= len(arc) / 2
			l.arcs[i] = slices.Delete(arc, 0, len(arc)/2)
		}
	}
}

// drop takes out a stranger that waits.
func (l *line) drop(q *stranger) {
	arc := &l.arcs[arcOf(member.Hash(q.member.Name))]
	if *arc = slices.DeleteFunc(*arc, func(o placed) bool { return o.stranger == q }); len(*arc) == 0 {
		*arc = nil
	}
	l.len--
}

// all yields the strangers in order.
func (l *line) all(yield func(*stranger) bool) {
	for _, arc := range l.arcs {
		for _, q := range arc {
			if !yield(q.stranger) {
				return
			}
		}
	}
}
