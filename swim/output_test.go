package swim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// An output is what a node has asked its caller to do.
type output struct {
	swim.Ready
	t *testing.T
}

// onlyGossip is the kind of a packet that has no probe message.
const onlyGossip probe.Kind = 0

func (o output) packets(kind probe.Kind) []swim.Packet {
	return slices.DeleteFunc(slices.Clone(o.Packets), func(p swim.Packet) bool { return p.Probe.Kind != kind })
}

// packet returns the first packet of a kind for a receiver. It ends the test if there is none.
func (o output) packet(kind probe.Kind, to string) swim.Packet {
	o.t.Helper()
	i := slices.IndexFunc(o.Packets, func(p swim.Packet) bool { return p.Probe.Kind == kind && p.To.Name == to })
	if i < 0 {
		o.t.Fatalf("there is no packet of kind %d for %s in %+v", kind, to, o.Packets)
	}
	return o.Packets[i]
}

// receivers names the members that get packets of a kind.
func (o output) receivers(kind probe.Kind) string {
	return describe(o.packets(kind), func(p swim.Packet) string { return p.To.Name })
}

func (o output) dials(kind swim.FrameKind) []swim.Dial {
	return slices.DeleteFunc(slices.Clone(o.Dials), func(d swim.Dial) bool { return d.First.Kind != kind })
}

// dial returns the first connection of a kind to a member. It ends the test if there is none.
func (o output) dial(kind swim.FrameKind, to string) swim.Dial {
	o.t.Helper()
	i := slices.IndexFunc(o.Dials, func(d swim.Dial) bool { return d.First.Kind == kind && d.To == addrOf(to) })
	if i < 0 {
		o.t.Fatalf("there is no connection of kind %d to %s in %+v", kind, to, o.Dials)
	}
	return o.Dials[i]
}

// changes describes the reported changes, as in "n1 suspect, n2 left".
func (o output) changes() string {
	return describe(o.Changes, func(c member.Change) string { return nameAndState(c.Member.Claim) })
}

// updatesIn describes the updates of some packets in the same way.
func updatesIn(packets ...swim.Packet) string {
	var updates []member.Claim
	for _, p := range packets {
		updates = append(updates, p.Claims...)
	}
	return describe(updates, nameAndState)
}

// rowsIn describes the entries of a frame in the same way.
func rowsIn(f swim.Frame) string {
	return describe(f.Rows, func(r repair.Row) string { return nameAndState(r.Claim) })
}

func nameAndState(c member.Claim) string { return fmt.Sprint(c.Name, " ", c.State) }

// describe lists the distinct descriptions of some items in alphabetical order.
func describe[T any](items []T, text func(T) string) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, text(item))
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ", ")
}
