package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Receive takes a packet.
func (n *Node) Receive(now time.Duration, from netip.AddrPort, p *swim.Packet) {
	n.noteInput(now)
	var told account
	if !n.memberlist {
		told = parseAccount(p.Probe.Payload, from.Addr().Zone())
		p.Probe.OtherAddrs = told.addrs
		if p.Probe.Kind == probe.Ack && told.asks != 0 {
			p.Probe.Ask, p.Probe.Life = told.asks, told.whom
			n.meetings = append(n.meetings, told.asks)
		}
	}
	if p.Probe.Kind == probe.Ping && p.Probe.Life != (member.Life{}) {
		n.meetings = append(n.meetings, p.Probe.Seq)
	}
	if p.Probe.Kind == probe.Ping { // with the number of an idle connection, it says that its sender has outlived that connection
		n.StreamEnded(now, p.Probe.Seq)
	}
	n.core.Receive(now, from, p)
	n.followCore(now)
	for i := range p.Claims {
		n.noteGoodbye(now, &p.Claims[i])
	}
	if !n.memberlist {
		n.watchDepartures(now, p)
	}
	if !n.memberlist && len(p.Probe.Payload) > 0 { // the core leaves it if we have asked
		n.learn(now, p.From, &told)
	}
	for _, piece := range slices.Backward(p.Pieces) { // queues begin with what is newest
		switch {
		case n.memberlist:
			n.events = append(n.events, Event{Kind: Message, Name: p.From, Text: append([]byte(nil), piece...)})
		case len(piece) > 0 && piece[0] == messageKind:
			n.hearMessage(now, piece)
		default:
			n.applyValues(now, n.values.Receive(now, n.core.View(), p.From, piece))
		}
	}
}

// fillPacket adds values and messages to a packet, as far as there is room.
func (n *Node) fillPacket(now time.Duration, p *swim.Packet) {
	live := n.core.View().Live()
	if !n.memberlist && p.Probe.Kind == probe.Ack {
		n.addAccount(&p.Probe)
	}
	var added []string
	if !n.memberlist {
		n.addGoodbyes(p)
		added = n.values.PiggybackOnClaims(p)
	}
	if n.valuesNext = !n.valuesNext; n.valuesNext { // neither kind holds up the other
		n.values.Piggyback(n.core.View(), p, added)
		n.addMessages(now, p, live)
	} else {
		n.addMessages(now, p, live)
		n.values.Piggyback(n.core.View(), p, added)
	}
}

// addAccount adds to an ack what we say of ourselves. One that we pass on has the addresses of the member that was asked for.
func (n *Node) addAccount(ack *probe.Message) {
	own := account{parts: ours}
	switch {
	case ack.Name != "" && slices.Contains(n.meetings, ack.Seq):
		own = n.ownAccount()
		own.asks, own.whom = ack.Ask, ack.Life
		ack.Payload = own.append(nil)
	case ack.Name != "":
		ack.Payload = n.brief
	case len(ack.OtherAddrs) > 0:
		own.addrs = ack.OtherAddrs
		ack.Payload = own.append(nil)
	}
}
