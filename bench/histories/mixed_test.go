package histories

import (
	"io"
	"time"

	"github.com/hashicorp/memberlist"

	dropin "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
)

// A mixed cluster has both libraries in one program, where their types differ. This file converts those of the drop-in.

// A list is what a process needs of a Memberlist.
type list interface {
	Join(seeds []string) (int, error)
	Members() []*memberlist.Node
	UpdateNode(timeout time.Duration) error
	SendBestEffort(to *memberlist.Node, message []byte) error
	SendReliable(to *memberlist.Node, message []byte) error
	Leave(timeout time.Duration) error
	Shutdown() error
}

func createDropIn(p *process, socket transport.Transport) (list, error) {
	c, d := dropin.DefaultLANConfig(), dropInDelegates{p}
	c.Name, c.LogOutput, c.EnableCompression = p.name, io.Discard, false
	c.Delegate, c.Events, c.Merge, c.Alive, c.Conflict, c.Ping = d, d, d, d, d, d
	c.DelegateProtocolMax, c.DelegateProtocolVersion = stepsPerSeed, p.version
	c.Transport, c.RequireNodeNames = newWire[dropin.Packet, dropin.Address](socket, p), true
	m, err := dropin.Create(c)
	return dropInList{m}, err
}

func convert(n *dropin.Node) *memberlist.Node {
	return &memberlist.Node{Name: n.Name, Addr: n.Addr, Port: n.Port, Meta: n.Meta, State: memberlist.NodeStateType(n.State), DCur: n.DCur}
}

func convertAll(nodes []*dropin.Node) (converted []*memberlist.Node) {
	for _, n := range nodes {
		converted = append(converted, convert(n))
	}
	return converted
}

type dropInList struct{ *dropin.Memberlist }

func (l dropInList) Members() []*memberlist.Node { return convertAll(l.Memberlist.Members()) }

func (l dropInList) SendBestEffort(to *memberlist.Node, message []byte) error {
	return l.Memberlist.SendBestEffort(&dropin.Node{Name: to.Name, Addr: to.Addr, Port: to.Port}, message)
}

func (l dropInList) SendReliable(to *memberlist.Node, message []byte) error {
	return l.Memberlist.SendReliable(&dropin.Node{Name: to.Name, Addr: to.Addr, Port: to.Port}, message)
}

type dropInDelegates struct{ *process }

func (d dropInDelegates) NotifyJoin(n *dropin.Node)        { d.process.NotifyJoin(convert(n)) }
func (d dropInDelegates) NotifyUpdate(n *dropin.Node)      { d.process.NotifyUpdate(convert(n)) }
func (d dropInDelegates) NotifyLeave(n *dropin.Node)       { d.process.NotifyLeave(convert(n)) }
func (d dropInDelegates) NotifyAlive(n *dropin.Node) error { return d.process.NotifyAlive(convert(n)) }

func (d dropInDelegates) NotifyMerge(nodes []*dropin.Node) error {
	return d.process.NotifyMerge(convertAll(nodes))
}

func (d dropInDelegates) NotifyConflict(existing, other *dropin.Node) {
	d.process.NotifyConflict(convert(existing), convert(other))
}

func (d dropInDelegates) NotifyPingComplete(n *dropin.Node, rtt time.Duration, payload []byte) {
	d.process.NotifyPingComplete(convert(n), rtt, payload)
}
