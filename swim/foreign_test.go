package swim_test

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// process returns the row of a live process on the host 10.0.0.host.
func process(name string, boot uint64, host byte) repair.Row {
	return repair.Row{Claim: member.Claim{
		Name: name, State: member.Alive, Stamp: member.Stamp{Life: member.Life{Boot: boot}, Incarnation: 1},
		Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 7946),
	}}
}

// coreWith returns the core of a process that lists some others.
func coreWith(self repair.Row, others ...repair.Row) *swim.Core {
	core := swim.New(swim.Config{
		Self: self.Claim, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second, SuspicionMult: 4,
		HealInterval: time.Hour, TombstoneTTL: time.Hour, Budget: 1400,
	})
	for _, row := range others {
		core.Frame(0, &swim.Dial{To: row.Addr}, &swim.Frame{Kind: swim.FrameAck, From: row})
	}
	core.Ready(0, false, new(swim.Ready))
	return core
}

func TestOnlyTheSameClusterIsAcceptedAtAMembersAddress(t *testing.T) {
	a, b, c := process("a", 1, 1), process("b", 1, 2), process("c", 1, 3)
	for name, test := range map[string]struct {
		found    repair.Row // at the address of b
		lists    []repair.Row
		accepted bool
	}{
		"the member itself":                    {b, nil, true},
		"its name, alone":                      {process("b", 2, 2), nil, true},
		"its name, with a common member":       {process("b", 2, 2), []repair.Row{c}, true},
		"its name, with a restarted member":    {process("b", 2, 2), []repair.Row{process("c", 2, 3)}, true},
		"its name, with other names":           {process("b", 2, 2), []repair.Row{process("y", 2, 9)}, false},
		"its name, with our names elsewhere":   {process("b", 2, 2), []repair.Row{process("a", 2, 8), process("c", 2, 9)}, false},
		"another name, alone":                  {process("y", 2, 2), nil, false},
		"another name, with a common member":   {process("y", 2, 2), []repair.Row{c}, true},
		"another name, with a reused identity": {process("y", 2, 2), []repair.Row{process("c", 2, 3)}, false},
	} {
		ours, theirs := coreWith(a, b, c), coreWith(test.found, test.lists...)
		dial := ours.PushPull(b.Addr)
		dial.Verify = true
		answer, _ := theirs.Frame(0, nil, &dial.First)
		if theirs.Meeting() {
			t.Errorf("%s: the dialed side contacts the dialer before that has decided", name)
		}
		rest, _ := ours.Frame(0, &dial, &answer)
		listed := ours.View().Get(test.found.Name).Stamp == test.found.Stamp
		if listed != test.accepted || (rest.Kind == swim.FrameRest) != test.accepted || (ours.Stats().Foreign == 0) != test.accepted {
			t.Errorf("%s: listed %v, next frame %v, %d counted as foreign; want accepted = %v",
				name, listed, rest.Kind, ours.Stats().Foreign, test.accepted)
		}
	}
}

// A node whose address was learned from a connection takes another one if no member has pinged it for ten periods. Its own stall is
// not such a silence.
func TestAStallDoesNotChangeTheAddress(t *testing.T) {
	self := process("a", 1, 1)
	first, second := self.Addr.Addr(), netip.MustParseAddr("10.1.0.1")
	self.Addr = netip.AddrPortFrom(netip.IPv4Unspecified(), 7946)
	core := coreWith(self, process("b", 1, 2))
	core.Reached(0, first)
	core.Reached(time.Minute, second)
	if got := core.View().Self().Addr.Addr(); got != first {
		t.Errorf("after a stall of a minute the address is %v, want %v", got, first)
	}
}
