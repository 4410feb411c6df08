package swim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// probeProcess lets a process that lists no other member answer the next ping for n1. It returns the ack.
func (n *node) probeProcess(at repair.Row) swim.Packet {
	n.t.Helper()
	n.silent = []string{"n1"}
	out := n.runUntil("n1 is probed", func() bool { return n.out.receivers(probe.Ping) == "n1" })
	n.silent = nil
	ping := out.packet(probe.Ping, "n1")
	core := coreWith(at)
	core.Receive(0, addrOf("n0"), &ping)
	var r swim.Ready
	core.Ready(0, false, &r)
	n.deliver("n1", r.Packets[0])
	return r.Packets[0]
}

// busyNode returns a node with one peer, which has just had the push-pull that steady changes of metadata allow.
func busyNode(t *testing.T) *node {
	n := newNode(t, 1)
	n.deliver("n1", swim.Packet{Print: 1})
	n.run(500*ms).dial(swim.FrameOpen, "n1")
	n.Repairs().Compared(n.now, true, addrOf("n1"))
	n.Repairs().CompareFingerprints(n.now, addrOf("n1"), 1, 1)
	n.NoteMetadataChange()
	return n
}

// In the papers, an ack proves that the member is alive. Here the prober sees that another process has sent it.
func TestAProberDialsAProcessThatHasAckedInAMembersPlace(t *testing.T) {
	n := busyNode(t)
	n.probeProcess(process("n1", 2, 1))
	testkit.Expect(t, "push-pulls while the process may join by itself", len(n.run(390*ms).dials(swim.FrameOpen)), 0)
	testkit.Expect(t, "the push-pull checks its peer", n.run(20*ms).dial(swim.FrameOpen, "n1").Verify, true)
	testkit.Expect(t, "further push-pulls", len(n.run(5*time.Second).dials(swim.FrameOpen)), 0)
}

func TestASuccessorThatJoinsByItselfIsNotDialed(t *testing.T) {
	n := busyNode(t)
	successor := process("n1", 2, 1)
	n.probeProcess(successor)
	n.admit(successor.Claim)
	testkit.Expect(t, "push-pulls", len(n.run(time.Second).dials(swim.FrameOpen)), 0)
}

// That is common in a mass start, and lasts if the prober is behind a firewall.
func TestAMemberThatDoesNotListItsProberIsNoSuccessor(t *testing.T) {
	n := busyNode(t)
	n.probeProcess(process("n1", 1, 1))
	testkit.Expect(t, "push-pulls", len(n.run(500*ms).dials(swim.FrameOpen)), 0)
}

func TestOnlyASolicitedAckRevealsASuccessor(t *testing.T) {
	n := busyNode(t)
	ack := busyNode(t).probeProcess(process("n1", 2, 1))
	n.deliver("n1", ack)
	testkit.Expect(t, "push-pulls", len(n.run(500*ms).dials(swim.FrameOpen)), 0)
}

// The value is the example of docs/internals/wire-v2.md.
func TestAnAckToAnUnlistedProberIdentifiesItsSender(t *testing.T) {
	crab := process("crab", 300, 1)
	crab.Stamp.Life.Generation = 2
	core := coreWith(crab)
	core.Receive(0, addrOf("n2"), &swim.Packet{From: "eel", Probe: probe.Message{Kind: probe.Ping, Name: "crab"}})
	var r swim.Ready
	core.Ready(0, false, &r)
	testkit.Expect(t, "the fingerprint", fmt.Sprintf("%x", r.Packets[0].Print), "696e73748d754a77")
}
