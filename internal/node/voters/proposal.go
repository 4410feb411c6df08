package voters

import (
	"encoding/binary"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
)

// A proposal is a request of the member that coordinates a change, or another member's answer with its own list:
//
//	kind 1 │ term 4 │ by 4 │ round 4 │ name │ name …
type proposal struct {
	kind byte
	ballot
	round uint32 // the round within the change
	names []string
}

const (
	kindQuery   byte = iota // asks for the list, and gives up the change with this ballot. The names, if any, are the sender's
	kindPromise             // asks to follow no other change for a while; as an answer, it agrees
	kindAdopt               // asks to take the list, if the receiver has promised before
	kindFinish              // like kindAdopt, and also ends the promise
	kindDecline             // as an answer: the receiver follows another change
)

func (p *proposal) entry() []byte {
	b := []byte{p.kind}
	for _, number := range []uint32{p.term, p.by, p.round} {
		b = binary.BigEndian.AppendUint32(b, number)
	}
	for _, name := range p.names {
		b = fields.Append(b, name)
	}
	return entries.Append(nil, entries.Proposal, b)
}

// parseProposal returns the proposal in the state of a frame.
func parseProposal(state []byte) (p proposal, ok bool) {
	b, ok := entries.Find(state, entries.Proposal)
	r := fields.Reader{B: b}
	p = proposal{kind: r.Byte(), ballot: ballot{r.Uint32(), r.Uint32()}, round: r.Uint32()}
	for len(r.B) > 0 && !r.Bad {
		if len(p.names) == maxVoters {
			return proposal{}, false
		}
		p.names = append(p.names, r.Text())
	}
	p.names = sorted(p.names)
	return p, ok && !r.Bad
}
