package node

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/types"
)

// A pull is a push-pull in which we have asked for large values. On a narrow link, several at a time would take so long that
// each stream breaks, and what has come is lost. So there is one at a time, for a few values, and then the next one.
type pull struct {
	dial   *swim.Dial // nil: there is none
	began  time.Duration
	next   time.Duration  // when there may be another one
	spared netip.AddrPort // with whom the last one has broken
	until  time.Duration  // when we may ask there again
	broken int            // how many in a row have brought nothing
	room   int            // how much we ask for at a time. Bytes
	asked  uint64         // place of the member that was asked last for its values
}

const (
	largeValue  = 4 << 10          // values of this size are asked for in turn. Bytes
	leastPull   = 16 << 10         // what we ask for at a time, at least. Bytes
	askOwner    = 8                // how many members ask the owner of a value at a time
	firstSpare  = 16               // limits the first wait after a broken pull, in multiples of the time that the pull took
	quickPull   = time.Second      // after a pull that takes no longer, we ask for more
	longestPull = 10 * time.Second // after this time, a pull has failed, even if nobody has said so
)

// busy reports whether we wait for large values.
func (p *pull) busy(now time.Duration) bool { return now < p.next }

// slowAt is when the pull under way will have shown that our link is slow.
func (p *pull) slowAt() time.Duration {
	if p.dial == nil {
		return member.Never
	}
	return p.began + 2*quickPull
}

// spares reports whether we ask a member for no large values at the moment.
func (p *pull) spares(now time.Duration, at netip.AddrPort) bool {
	return at == p.spared && now < p.until
}

// begin notes that we have asked for large values.
func (p *pull) begin(now time.Duration, dial *swim.Dial) {
	p.dial, p.began, p.next = dial, now, now+longestPull
}

// end notes that a push-pull has brought what we asked for.
func (p *pull) end(now time.Duration, dial *swim.Dial) {
	if dial != p.dial {
		return
	}
	p.dial, p.next, p.broken = nil, now, 0
	if now <= p.began+quickPull {
		p.room = min(2*p.room, maxState)
	}
}

// fail notes that a push-pull has broken. When many members ask the same one at a time, over a narrow link, no stream may bring
// a whole value before it breaks; and if all asked again at once, none ever would. So each spares that member for a random time,
// which grows with each failure and with the number of members. Others may be asked meanwhile.
func (p *pull) fail(now time.Duration, dial *swim.Dial, members int, rng *rand.Rand) {
	if dial != p.dial {
		return
	}
	p.dial, p.room = nil, max(p.room/2, leastPull)
	p.broken++
	most := (now - p.began) * time.Duration(min(p.broken+min(members/4, firstSpare), members)) // enough for all in turn
	p.next, p.spared, p.until = now, dial.To, now+time.Duration(rng.Int64N(int64(most)+1))
}

// nextHelper returns a member that may have values that we lack, and do not wait for; empty if we lack none. Only few members
// ask the owner of a value, since all others can get it from each other.
func (n *Node) nextHelper(now time.Duration) (name string) {
	if n.pull.busy(now) {
		return ""
	}
	view, first := n.core.View(), uint64(math.MaxUint64)
	for id := range n.Values.Lacking() {
		m := view.Get(string(id))
		if after := m.Place - n.pull.asked - 1; m.State.Live() && after < first {
			first, name = after, m.Name
		}
	}
	if name != "" && (n.rng.IntN(view.Live()) >= askOwner || n.pull.spares(now, view.Get(name).Addr)) {
		for _, m := range view.Pick(n.rng, 1, func(member.Member) bool { return true }) {
			name = m.Name
		}
	}
	return name
}

// sizes says how much the values of the members in a frame take, where that is much:
//
//	0 │ name │ size │ name │ size …
func (n *Node) sizes(f *swim.Frame) []byte {
	b := []byte{0}
	for i := range f.Rows {
		if size := n.Values.Size(types.NodeId(f.Rows[i].Name)); size >= largeValue && f.Rows[i].State.Live() {
			b = binary.AppendUvarint(fields.Append(b, f.Rows[i].Name), uint64(size))
		}
	}
	return b
}

// sizesIn reads what sizes has written into the state of a frame.
func sizesIn(state []byte) map[string]int {
	sizes := map[string]int{}
	for r := (fields.Reader{B: state}); len(r.B) > 0 && !r.Bad; {
		kind, what := r.Byte(), r.Bytes()
		if kind == wants {
			r.Bytes()
		}
		if kind == hasSizes && len(what) > 0 {
			for s := (fields.Reader{B: what[1:]}); len(s.B) > 0 && !s.Bad; {
				name := s.Text()
				sizes[name] = int(min(s.Number(), maxState))
			}
		}
	}
	return sizes
}
