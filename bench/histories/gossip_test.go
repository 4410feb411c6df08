package histories

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// A trace records the packets that carry one update.
type trace struct {
	meta    []byte
	sent    map[*process]int
	reached map[string]bool // by address
}

func (p *process) notePacket(packet []byte, to string) {
	p.h.locked(func() {
		if t := p.h.traced; t != nil && bytes.Contains(packet, t.meta) {
			t.sent[p]++
			t.reached[to] = true
		}
	})
}

// checkUpdateSpreads changes the metadata, and checks each hop of its gossip. With the drop-in, at most one member may miss the update.
// memberlist alone does not keep that law: it draws its targets at random, and missed two members in 6 of 8,000 trials.
func (p *process) checkUpdateSpreads() {
	const transmissions = 4 // the default RetransmitMult, and thus the least that memberlist sends
	h := p.h
	meta := h.newText("traced")
	t := &trace{meta: []byte(meta), sent: map[*process]int{}, reached: map[string]bool{p.addr: true}}
	h.locked(func() { h.traced = t })
	p.update(meta)

	time.Sleep(3 * time.Second)
	var reached map[string]bool
	h.locked(func() { reached = maps.Clone(t.reached) })
	time.Sleep(2 * time.Second) // the last of them pass it on
	h.locked(func() {
		h.traced = nil
		for _, q := range h.running {
			if reached[q.addr] {
				h.require(q.listed[p.name] == p.show(), "a member that is sent an update lists it", p, q)
				h.require(t.sent[q] >= transmissions, "a member that is sent an update passes it on", p, q, t.sent[q])
			}
		}

		if h.isMixed || isBuiltWithDropIn() {
			stale := slices.DeleteFunc(slices.Clone(h.running), func(q *process) bool { return q.listed[p.name] == p.show() })
			h.require(len(stale) <= 1, "an update right after a rejoin spreads by gossip", p, stale)
		}
	})
}
