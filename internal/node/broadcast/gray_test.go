package broadcast

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// loads spans the documented limits: up to maxRate in the smallest and in the largest messages, and round trips of up to 100 ms.
func loads(t *testing.T, members int, test func(c *cluster, perSecond int)) {
	const lan, wan = 2 * time.Millisecond, 100 * time.Millisecond
	for _, load := range []struct {
		perSecond, size int
		rtt             time.Duration
	}{{20, 30, lan}, {20, 30, wan}, {1000, 30, lan}, {1800, 1000, wan}, {15_000, 10, wan}} {
		t.Run(fmt.Sprintf("%d of %d bytes per second, RTT %v", load.perSecond, load.size, load.rtt), func(t *testing.T) {
			if testing.Short() && load.perSecond > 1000 {
				t.Skip("it sends many messages")
			}
			c := newCluster(t, members)
			c.size, c.latency = load.size, load.rtt/2
			test(c, load.perSecond)
		})
	}
}

// expectWithin sends for a while, and checks throughout that no message from first on takes longer than limit to reach n.
func (c *cluster) expectWithin(limit time.Duration, n, sender *testNode, first, perSecond int) {
	c.Helper()
	const step = 100 * time.Millisecond
	var sent []int // by step
	for i := range int((limit + time.Second) / step) {
		sent = append(sent, sender.sent)
		c.sendAtRate(sender, perSecond, step)
		if then := i + 1 - int(limit/step); then >= 0 && first+len(n.got[sender.self]) < sent[then] {
			c.Fatalf("after %v, %s has %d of the %d messages that are %v old", time.Duration(i+1)*step, n.self, len(n.got[sender.self]),
				sent[then]-first, limit)
		}
	}
	c.run(limit)
	if c.expect(n, sender, first, sender.sent); n.skipped > 0 {
		c.Errorf("%s has counted %d messages as skipped", n.self, n.skipped)
	}
}

func TestANewcomerGetsBroadcastsWithinTwoSeconds(t *testing.T) {
	loads(t, 2, func(c *cluster, perSecond int) {
		sender := c.nodes[0]
		c.sendAtRate(sender, perSecond, 4*time.Second)
		c.skew = -time.Hour // so that only their ages date the messages
		n := c.start("new")
		c.run(3 * c.latency) // what is in transit at its start may get through
		joined := sender.sent
		c.sendAtRate(sender, perSecond, time.Second)
		c.run(500 * time.Millisecond)
		got := n.got[sender.self]
		if len(got) == 0 || got[0] > joined || joined-got[0] > 1+perSecond*int(c.latency)*2/int(time.Second) {
			c.Fatalf("it has joined before message %d, and delivered %d from %v on", joined, len(got), got[:min(1, len(got))])
		}
		c.expectWithin(2*time.Second, n, sender, got[0], perSecond)
	})
}

// The receiver has no link to the sender. The new process of its only relay has none of the messages that it has missed.
func TestAMemberWhoseOnlyRelayRestartsLosesNothing(t *testing.T) {
	loads(t, 3, func(c *cluster, perSecond int) {
		sender, relay, n := c.nodes[0], c.nodes[1], c.nodes[2]
		c.cut("n0", "n2")
		c.sendAtRate(sender, perSecond, time.Second)
		relay.down = true
		c.sendAtRate(sender, perSecond, 500*time.Millisecond)
		c.run(time.Millisecond) // the resolution of a message's clock
		first, successor := sender.sent, c.start("n1")
		c.expectWithin(2*time.Second, n, sender, 0, perSecond)
		if c.expect(successor, sender, first, sender.sent); successor.skipped > 0 {
			c.Errorf("the relay has counted %d messages as skipped", successor.skipped)
		}
	})
}

func TestTheLastMessagesPassARelayThatHasRestartedSince(t *testing.T) {
	c := newCluster(t, 3)
	sender, n := c.nodes[0], c.nodes[2]
	c.cut("n0", "n2")
	c.nodes[1].down = true
	c.sendAtRate(sender, 100, time.Second)
	c.run(5 * time.Second)
	successor := c.start("n1")
	c.run(5 * time.Second)
	c.expect(n, sender, 0, sender.sent)
	c.expect(successor, sender, 0, 0)
	c.run(3 * retentionTime)
	if s := successor.sequences[sender.sender.sequence.id]; s.backfill != nil || successor.retention.loggedBytes > 0 {
		t.Error("the relay keeps what it has fetched")
	}
}

func TestRepairFallsBackToTCP(t *testing.T) {
	for name, drops := range map[string]func(from, to *testNode, size int) bool{
		"no UDP":                   func(_, _ *testNode, _ int) bool { return true },
		"no UDP from the sender":   func(from, _ *testNode, _ int) bool { return from.self == "n0" },
		"no UDP to the receiver":   func(_, to *testNode, _ int) bool { return to.self == "n1" },
		"no packet over 500 bytes": func(_, _ *testNode, size int) bool { return size > 500 },
	} {
		t.Run(name, func(t *testing.T) {
			loads(t, 2, func(c *cluster, perSecond int) {
				c.dropsUDP, c.loss = drops, 1
				c.sendAtRate(c.nodes[0], perSecond, 500*time.Millisecond)
				c.loss = 0
				c.expectWithin(2*time.Second, c.nodes[1], c.nodes[0], 0, perSecond)
			})
		})
	}
}

func TestRepairNeedsNoTCPWhereUDPWorks(t *testing.T) {
	for _, noTCP := range []bool{false, true} {
		c := newCluster(t, 4)
		c.noTCP, c.loss = noTCP, 1
		if noTCP {
			c.latency = 50 * time.Millisecond // so that the gap is too large for UDP
		}
		c.sendAtRate(c.nodes[0], 500, 4*time.Second)
		c.loss = 0
		c.run(6 * time.Second)
		if c.expectAll(c.nodes[0]); !noTCP && c.calls > 0 {
			t.Errorf("%d connections were opened on a LAN", c.calls)
		}
	}
}

// A process is cut off for longer than the retention. It has seen no message of a sender whose history had expired before its start.
func TestOnlyMessagesThatWereDueAreCounted(t *testing.T) {
	for name, test := range map[string]struct {
		sender   string
		settle   time.Duration // before the partition
		restarts bool
		want     uint64
	}{
		"the process has found its place":        {"n0", 10 * time.Second, false, 10},
		"and the sender restarts":                {"n0", 10 * time.Second, true, 10},
		"it is cut off at once":                  {"n0", 0, false, 1},
		"and that sender restarts":               {"n0", 0, true, 1},
		"the sender is younger, and it restarts": {"young", 0, true, 10},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.sendAtRate(c.nodes[0], 1000, time.Second)
			c.run(2 * retentionTime)
			n := c.start("new")
			c.start("young")
			c.run(test.settle)
			c.blocked = func(from, to *testNode) bool { return from == n || to == n }
			c.sendAtRate(c.byName[test.sender], 1, 10*time.Second)
			c.run(retentionTime - 2*time.Second)
			c.sendAtRate(c.byName[test.sender], 1, time.Second) // it is still retained, and shows the gap
			c.run(3 * time.Second)
			if test.restarts {
				c.start(test.sender)
			}
			c.blocked = func(_, _ *testNode) bool { return false }
			c.run(2 * retentionTime)
			if n.skipped != test.want || len(n.got[test.sender]) != 1 {
				t.Errorf("%d messages were delivered and %d counted, want 1 and %d", len(n.got[test.sender]), n.skipped, test.want)
			}
		})
	}
}

// A sender broadcasts 3 messages before a process starts, and 10 while that is cut off. Their send times expire with them.
func TestTheFirstGapFromASlightlyOlderSender(t *testing.T) {
	for name, test := range map[string]struct {
		older  time.Duration
		settle time.Duration // before the partition
		want   uint64
	}{
		"the process has found its place": {500 * time.Millisecond, 10 * time.Second, 10},
		"it is cut off at once":           {500 * time.Millisecond, 0, 13},
		"and the sender is clearly older": {1100 * time.Millisecond, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			sender := c.nodes[0]
			for range 3 {
				c.send(sender, 10)
			}
			c.run(test.older)
			n := c.start("new")
			c.run(test.settle)
			c.blocked = func(from, to *testNode) bool { return from == n || to == n }
			c.sendAtRate(sender, 1, 10*time.Second)
			c.run(2 * retentionTime)
			c.blocked = func(_, _ *testNode) bool { return false }
			c.sendAtRate(sender, 1, time.Second)
			c.run(2 * retentionTime)
			if n.skipped != test.want || len(n.got["n0"]) != 1 {
				t.Errorf("%d messages were delivered and %d counted, want 1 and %d", len(n.got["n0"]), n.skipped, test.want)
			}
		})
	}
}

// The sender is gone, and the only other member lacks its first messages too. There is no TCP to ask for the whole gap.
func TestMessagesThatNoMemberHasCostNoOthers(t *testing.T) {
	c := newCluster(t, 3)
	sender, n := c.nodes[0], c.nodes[2]
	c.send(sender, 10)
	c.run(time.Second)
	c.noTCP, c.loss, c.size = true, 1, 10
	c.sendAtRate(sender, 1000, 200*time.Millisecond)
	c.loss = 0
	c.cut("n0", "n2")
	c.sendAtRate(sender, 10_000, 50*time.Millisecond)
	c.cut("n0", "n1")
	c.sendAtRate(sender, 1000, time.Millisecond)
	c.run(c.latency)
	sender.down = true
	c.run(3 * retentionTime)
	if got := len(n.got["n0"]); got != 502 || n.skipped != 200 {
		t.Errorf("%d messages were delivered and %d skipped, want 502 and 200", got, n.skipped)
	}
}

// A member waits in vain for one message. Just before it gives up, it misses another, which it can fetch a moment later.
func TestGivingUpSkipsNoRecentMessage(t *testing.T) {
	c := newCluster(t, 2)
	sender, n := c.nodes[0], c.nodes[1]
	c.sendAtRate(sender, 1, time.Second)
	c.loss = 1
	for _, wait := range []time.Duration{retentionTime - time.Second, 3 * time.Second} {
		c.send(sender, 10)
		n.Receive(c.now, n.view, "n0", sender.sender.sequence.headPiece(kindHead))
		c.ready(n)
		c.run(wait)
	}
	c.loss = 0
	c.run(3 * time.Second)
	if got := fmt.Sprint(n.got["n0"]); got != "[0 2]" || n.skipped != 1 {
		t.Errorf("it has delivered %s, and counted %d as skipped", got, n.skipped)
	}
}

// A process starts while the sender is cut off, and finds a place in its sequence that is out of date.
func TestWhatASenderHasSentInAPartitionBeforeTheStartIsNoLoss(t *testing.T) {
	c := newCluster(t, 2)
	sender := c.nodes[0]
	c.sendAtRate(sender, 10, time.Second)
	c.blocked = func(from, to *testNode) bool { return from == sender || to == sender }
	c.sendAtRate(sender, 10, 5*time.Second)
	n := c.start("new")
	c.sendAtRate(sender, 10, time.Second)
	c.run(2 * retentionTime)
	c.blocked = func(_, _ *testNode) bool { return false }
	c.run(retentionTime)
	if n.skipped == 0 || n.skipped > 10 {
		t.Errorf("it has counted %d messages, and 10 were sent since its start", n.skipped)
	}
}

func TestAHeadAloneIsNoLoss(t *testing.T) {
	c := newCluster(t, 2)
	sender := c.nodes[0]
	c.sendAtRate(sender, 10, time.Second)
	c.run(2 * retentionTime)
	n := c.start("new")
	c.loss = 1
	n.Receive(c.now, n.view, "n0", sender.sender.sequence.headPiece(kindHead))
	c.run(2 * retentionTime)
	if n.skipped > 0 || len(n.repair.lacking) > 0 {
		t.Errorf("%d messages from before its start are counted, and %d gaps are open", n.skipped, len(n.repair.lacking))
	}
}

// The last messages of a sender that has crashed have reached nobody. Its head outlives it, and reaches a new process.
func TestALostTailFromBeforeTheStartIsNoLoss(t *testing.T) {
	c := newCluster(t, 2)
	c.sendAtRate(c.nodes[0], 10, time.Second)
	c.run(time.Second)
	n := c.start("new")
	c.run(5 * time.Second)
	s := c.nodes[0].sender.sequence
	c.loss = 1
	n.Receive(c.now, n.view, "n1", (&piece{kind: kindHead, sequence: s.id, seq: s.done + 3}).encode())
	c.run(2 * retentionTime)
	if n.skipped != 0 {
		t.Errorf("%d messages were counted as lost", n.skipped)
	}
}

// The last messages have expired, and the sender is idle and has no link to the member that returns.
func TestAReturnedMemberCountsTheGapWithoutALinkToTheSender(t *testing.T) {
	c := newCluster(t, 5)
	sender, n := c.nodes[0], c.nodes[4]
	c.sendAtRate(sender, 1, time.Second)
	c.blocked = func(from, to *testNode) bool { return from == n || to == n }
	c.sendAtRate(sender, 10, time.Second)
	c.run(2 * retentionTime)
	c.cut("n0", "n4")
	for _, o := range c.nodes[:4] {
		o.Joined(c.now, o.view, member.Change{Member: o.view.Get("n4"), Was: member.Dead})
	}
	c.run(retentionTime)
	if n.skipped != 10 {
		t.Errorf("it has counted %d of 10 messages", n.skipped)
	}
}

// The sender lists the member again long before that can request anything, as when a link comes back in one direction first.
func TestAReturnedMemberCountsTheGapHoweverLateItCanAsk(t *testing.T) {
	c := newCluster(t, 3)
	sender, n := c.nodes[0], c.nodes[2]
	c.blocked = func(from, to *testNode) bool { return from == n || from == sender && to == n }
	c.sendAtRate(sender, 10, time.Second)
	sender.Joined(c.now, sender.view, member.Change{Member: sender.view.Get("n2"), Was: member.Dead})
	c.run(3 * retentionTime)
	c.blocked = func(_, _ *testNode) bool { return false }
	c.run(3 * retentionTime)
	if n.skipped != 10 {
		t.Errorf("it has counted %d of 10 messages", n.skipped)
	}
	before := c.bytes
	c.run(retentionTime)
	if c.bytes > before || len(sender.heads.recent) > 0 {
		t.Errorf("the idle cluster sends %d bytes, and %d members are recent", c.bytes-before, len(sender.heads.recent))
	}
}

// Only one member has the sender's message when the sender exits, and that member leaves next.
func TestALeavingMemberHandsOverItsConfirmedBroadcasts(t *testing.T) {
	c := newCluster(t, 3)
	sender, relay, stays := c.nodes[0], c.nodes[1], c.nodes[2]
	c.cut("n0", "n2")
	c.send(sender, 10)
	for _, n := range []*testNode{sender, relay} {
		c.leave(n)
		for end := c.now + time.Second; !n.IsFlushed(); c.run(time.Millisecond) {
			if c.now > end {
				t.Fatalf("%s is not flushed after a second", n.self)
			}
		}
		n.down = true
	}
	c.expect(stays, sender, 0, 1)
}

func TestALeaverIsNotFlushedByAnotherLeaver(t *testing.T) {
	c := newCluster(t, 3)
	sender := c.nodes[0]
	c.blocked = func(_, to *testNode) bool { return to.self == "n2" }
	c.leave(c.nodes[1])
	c.send(sender, 10)
	c.leave(sender)
	if c.run(time.Second); sender.IsFlushed() {
		t.Error("the sender relies on a member that has left")
	}
}

func TestALeaverWithoutUDPHandsOverWithinASecond(t *testing.T) {
	c := newCluster(t, 4)
	sender := c.nodes[0]
	c.latency, c.dropsUDP = 25*time.Millisecond, func(from, to *testNode, _ int) bool { return from == sender || to == sender }
	c.sendAtRate(sender, 1000, 10*time.Millisecond)
	c.leave(sender, c.nodes[1:]...)
	if c.run(time.Second); !sender.IsFlushed() {
		t.Error("it is not flushed")
	}
	sender.down = true
	c.run(time.Second)
	c.expectAll(sender)
}
