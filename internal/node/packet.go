package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node/batch"
	"github.com/nekton-go/nekton/internal/node/broadcast"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
)

// Receive handles a UDP packet.
func (n *Node) Receive(now time.Duration, from netip.AddrPort, p *swim.Packet) {
	if p.Probe.Kind == probe.Ping { // with the number of an idle connection, it says that its sender has outlived that connection
		n.StreamEnded(now, p.Probe.Seq, false)
		n.broadcasts.Contacted(now)
	}
	if n.memberlist {
		n.receiveMemberlist(now, from, p)
		return
	}
	told := n.announced.unpack(&p.Probe, from.Addr().Zone())
	n.core.Receive(now, from, p)
	n.followCore(now)
	for i := range p.Claims {
		n.noteGoodbye(now, &p.Claims[i])
	}
	n.departures.watch(now, p)
	solicited := len(p.Probe.Payload) > 0 // the core clears the payload of an ack that answers no ping of ours
	if told.isForwarded() {
		n.learnFromRelay(now, told.target, solicited)
	} else if solicited {
		n.learn(now, p.From, &told)
	}
	for _, piece := range slices.Backward(p.Pieces) { // the newest is first
		switch isRumor, isSequence := broadcast.IsRumor(piece), broadcast.IsSequence(piece); {
		case batch.IsPiece(piece):
			n.receiveBatch(now, p.From, piece)
		case !isRumor && !isSequence:
			n.receiveDelta(now, p.From, piece)
		case isRumor && !n.isStale(now), isSequence && !n.hasJustResumed(now): // a sequence repairs what is dropped
			n.broadcasts.Receive(now, n.core.View(), p.From, piece)
		}
	}
}

// fillPacket adds what the other parts have to send to a packet of the core. hurry reports that the next round should come early.
func (n *Node) fillPacket(now time.Duration, p *swim.Packet) (hurry bool) {
	view := n.core.View()
	if p.Probe.Kind == probe.Ack {
		p.Probe.Payload = n.announced.payloadOf(&p.Probe, n.Voting.Version())
	}
	addGoodbyes(p, n.goodbyes, n.wire)
	n.values.PiggybackOnLeaves(p)
	added := n.values.PiggybackOnClaims(p)
	n.valuesFirst = !n.valuesFirst // so that neither kind starves the other
	if n.valuesFirst {
		n.values.Piggyback(now, view, p, added)
	}
	leftOver, hurry := n.broadcasts.Piggyback(now, view, p)
	if leftOver {
		n.core.LeftOver()
	}
	if !n.valuesFirst {
		n.values.Piggyback(now, view, p, added)
	}
	return hurry
}

// Room returns how many bytes fit into an otherwise empty packet.
func (n *Node) Room() int { return n.room }
