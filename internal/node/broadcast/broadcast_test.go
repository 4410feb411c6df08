package broadcast

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node/multicast"
	"github.com/nekton-go/nekton/swim/member"
)

func TestEveryMemberGetsEveryMessageInOrderAndCheaply(t *testing.T) {
	type fault func(c *cluster, sender *testNode)
	faults := []struct {
		name      string
		perSecond int
		begin     fault
		most      float64 // bytes sent per byte delivered
	}{
		{"no fault", 1000, func(*cluster, *testNode) {}, 1.2},
		{"20% loss", 100, func(c *cluster, _ *testNode) { c.loss = 0.2 }, 2},
		{"a relay crashes", 1000, func(c *cluster, s *testNode) { c.child(s).down = true }, 1.5},
		{"the link to a relay is cut", 1000, func(c *cluster, s *testNode) {
			relay := c.child(s)
			c.blocked = func(from, to *testNode) bool { return from == s && to == relay || from == relay && to == s }
		}, 1.5},
		{"20% loss at a latency of 80 ms", 100, func(c *cluster, _ *testNode) { c.loss, c.latency = 0.2, 80*time.Millisecond }, 3},
	}
	sizes, span := []int{2, 8, 64}, 100*time.Millisecond
	if testing.Short() {
		sizes = sizes[:2]
	} else if os.Getenv("NEKTON_LONG") != "" {
		sizes, span = append(sizes, 1000), 500*time.Millisecond
	}
	for _, size := range sizes {
		for _, f := range faults {
			if size == 2 && f.perSecond == 1000 && f.name != "no fault" {
				continue // there is no other way to the only receiver
			}
			t.Run(fmt.Sprint(size, " members, ", f.name), func(t *testing.T) {
				c := newCluster(t, size)
				sender := c.nodes[0]
				c.sendAtRate(sender, f.perSecond, 20*time.Millisecond)
				f.begin(c, sender)
				c.sendAtRate(sender, f.perSecond, span*time.Duration(1000/f.perSecond))
				end := c.now
				for c.now < end+10*time.Second && slices.ContainsFunc(c.nodes[1:], func(n *testNode) bool {
					return !n.down && len(n.got["n0"]) < sender.sent
				}) {
					c.run(10 * time.Millisecond)
				}
				c.expectAll(sender)
				cost := float64(c.bytes) / float64(sender.sent*1000*(size-1))
				t.Logf("complete %v after the last message; %.2f bytes per byte", c.now-end, cost)
				if cost > f.most {
					t.Errorf("%.2f bytes were sent per byte delivered, want at most %v", cost, f.most)
				}
			})
		}
	}
}

func TestTheTreeReachesEachMemberOnce(t *testing.T) {
	for size, hops := range map[int]time.Duration{2: 1, 5: 1, 6: 2, 21: 2, 64: 3} {
		c := newCluster(t, size)
		c.send(c.nodes[0], 1000)
		c.run(hops * c.latency)
		if c.expectAll(c.nodes[0]); c.bytes/1000 > (size-1)*11/10 {
			t.Errorf("among %d, %d bytes were sent", size, c.bytes)
		}
	}
}

// The member that shows a gap may not hear the request.
func TestRepairsGoRoundALinkThatWorksOneWay(t *testing.T) {
	c := newCluster(t, 3)
	sender, n := c.nodes[0], c.nodes[1]
	c.blocked = func(_, to *testNode) bool { return to == n }
	c.send(sender, 10)
	c.run(2050 * time.Millisecond)
	c.blocked = func(from, to *testNode) bool { return from == n && to == sender }
	c.sendAtRate(sender, 500, 300*time.Millisecond) // so often that the sender is always the latest to show the gap
	c.expect(n, sender, 0, sender.sent)
}

// No later message shows that the last one is missing. Heads do: at once, and after an outage for as long as it is retained.
func TestTheLastMessageIsRepaired(t *testing.T) {
	for outage, within := range map[time.Duration]time.Duration{time.Millisecond: 500 * time.Millisecond, 20 * time.Second: 5 * time.Second} {
		c := newCluster(t, 8)
		c.loss = 1
		c.send(c.nodes[0], 1000)
		c.run(outage)
		c.loss = 0
		c.run(within)
		c.expectAll(c.nodes[0])
	}
}

func TestAnIdleClusterSendsAndKeepsNothing(t *testing.T) {
	c := newCluster(t, 8)
	c.sendAtRate(c.nodes[0], 100, time.Second)
	c.run(retentionTime + 2*time.Second)
	before := c.bytes
	c.run(time.Minute)
	for _, n := range c.nodes {
		if next := n.Ready(c.now, n.view).Next; c.bytes != before || next != member.Never || !reflect.DeepEqual(n.retention, retention{}) {
			t.Fatalf("%d bytes were sent; %s is next due at %v, and keeps %+v", c.bytes-before, n.self, next, n.retention)
		}
	}
}

func TestAReceiverThatFallsBehindSkipsAndCounts(t *testing.T) {
	for name, test := range map[string]struct {
		perSecond int
		outage    time.Duration
	}{"time": {5, retentionTime + 10*time.Second}, "bytes": {1800, 10 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2)
			sender, slow := c.nodes[0], c.nodes[1]
			c.sendAtRate(sender, 100, time.Second)
			c.loss = 1
			c.sendAtRate(sender, test.perSecond, test.outage) // which is never rejected
			if sender.retention.loggedBytes > maxLogged+2000 {
				t.Errorf("the sender retains %d bytes", sender.retention.loggedBytes)
			}
			c.loss = 0
			c.run(5 * time.Second)
			got := slow.got["n0"]
			if slow.skipped == 0 || int(slow.skipped)+len(got) != sender.sent || int(slow.skipped) > sender.sent/2 || !slices.IsSorted(got) {
				t.Errorf("of %d messages, %d were delivered and %d skipped", sender.sent, len(got), slow.skipped)
			}
		})
	}
}

// The sender was paused, so it has declared no member failed, and sends nothing more.
func TestAllMembersCountWhatHasExpiredAtAnUnreachableSender(t *testing.T) {
	c := newCluster(t, 12)
	c.loss = 1
	c.sendAtRate(c.nodes[0], 10, time.Second)
	c.run(3 * time.Minute)
	c.loss = 0
	c.run(retentionTime + 10*time.Second)
	before := c.bytes
	c.run(time.Minute)
	for _, n := range c.nodes[1:] {
		if n.skipped != 10 || c.bytes != before {
			t.Fatalf("%s has counted %d of 10 messages, and %d bytes were sent afterwards", n.self, n.skipped, c.bytes-before)
		}
	}
}

func TestAMessageThatNoMemberHasHoldsUpItsSuccessorsOnlyForAWhile(t *testing.T) {
	c := newCluster(t, 4)
	sender := c.nodes[0]
	for _, c.loss = range []float64{0, 1, 0} {
		c.send(sender, 10)
		c.run(time.Millisecond)
	}
	sender.down = true
	c.run(retentionTime + time.Second)
	for _, n := range c.nodes[1:] {
		if !slices.Equal(n.got["n0"], []int{0, 2}) || n.skipped != 1 {
			t.Errorf("%s has delivered %v, and skipped %d", n.self, n.got["n0"], n.skipped)
		}
	}
}

func TestAFalseNumberSilencesNoSender(t *testing.T) {
	for _, kind := range []byte{kindHead, kindFloor} {
		c := newCluster(t, 6)
		sender, n := c.nodes[0], c.nodes[1]
		c.sendAtRate(sender, 10, time.Second)
		n.Receive(c.now, n.view, "n2", (&piece{kind: kind, sequence: sender.sender.sequence.id, seq: 1 << 40, expired: true}).encode())
		for range 6 {
			c.run(retentionTime + 10*time.Second)
			c.sendAtRate(sender, 10, time.Second)
		}
		c.expectAll(sender)
		c.run(4 * retentionTime)
		before := c.bytes
		if c.run(time.Minute); c.bytes != before {
			t.Errorf("kind %d: the number is still gossiped", kind)
		}
	}
}

func TestANewProcessGetsExactlyWhatWasSentSinceItJoined(t *testing.T) {
	for _, history := range []time.Duration{2 * time.Second, retentionTime + 5*time.Second} {
		for _, skew := range []time.Duration{0, -time.Hour, time.Hour} {
			t.Run(fmt.Sprint("after ", history, " with a clock skew of ", skew), func(t *testing.T) {
				c := newCluster(t, 5)
				sender := c.nodes[0]
				c.loss, c.skew = 0.2, skew
				c.sendAtRate(sender, 20, history)
				first, restarted := sender.sent, c.start("n1")
				c.sendAtRate(sender, 20, time.Second)
				c.run(3 * time.Second)
				if c.expect(restarted, sender, first, sender.sent); restarted.skipped > 0 {
					t.Errorf("it has counted %d older messages as skipped", restarted.skipped)
				}
			})
		}
	}
}

// Messages wait in the socket of a paused member while the sender stops and another process starts. By their ages, they are new.
func TestAMessageThatWasDelayedInTransitStillPredatesANewProcess(t *testing.T) {
	for name, test := range map[string]struct{ delay, partition time.Duration }{
		"briefly":                          {delay: 300 * time.Millisecond},
		"for long":                         {delay: time.Minute},
		"and has expired since it arrived": {delay: time.Second, partition: retentionTime + 5*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2)
			sender, paused := c.nodes[0], c.nodes[1]
			c.latency = test.delay
			c.sendAtRate(sender, 100, 100*time.Millisecond)
			sender.down, c.latency = test.partition == 0, time.Millisecond
			started := c.start("n2")
			c.blocked = func(from, to *testNode) bool { return from == sender || to == sender || to == started }
			c.run(test.delay + test.partition)
			c.blocked = func(from, to *testNode) bool { return from == sender || to == sender }
			started.Receive(c.now, started.view, paused.self, sender.sender.sequence.headPiece(kindHead))
			c.run(2 * retentionTime)
			c.expect(paused, sender, 0, sender.sent)
			if got := started.got[sender.self]; len(got) > 0 || started.skipped > 0 {
				t.Errorf("the new process has delivered %v, and counted %d as skipped", got, started.skipped)
			}
		})
	}
}

// However many members send as much as they can, each gets its share, and together they stay near the capacity.
func TestSendersShareTheCapacity(t *testing.T) {
	for _, senders := range []int{1, 4} {
		c := newCluster(t, 5)
		for _, n := range c.nodes[:senders] {
			for c.send(n, 1000) {
			}
		}
		light := c.nodes[4]
		c.sendAtRate(light, 50, time.Second)
		total := 0
		for _, n := range c.nodes[:senders] {
			total += len(light.got[n.self])
			if share := len(light.got[n.self]) * 1100 * senders; share < maxRate*97/100 {
				t.Errorf("%s, one of %d senders, has sent %d messages", n.self, senders, len(light.got[n.self]))
			}
		}
		if total*1100 > maxRate*3/2 {
			t.Errorf("%d senders have sent %d messages in a second", senders, total)
		}
		c.expect(c.nodes[0], light, 0, light.sent)
	}
}

func TestALeavingSenderIsFlushedOnlyWhenAMemberHasAll(t *testing.T) {
	c := newCluster(t, 8)
	sender := c.nodes[0]
	c.loss = 1
	c.sendAtRate(sender, 1000, 10*time.Millisecond)
	sender.table.Leave(c.now)
	for _, n := range c.nodes[1:] {
		n.table.Apply(c.now, sender.view.Self().Claim, member.Own)
	}
	c.run(2 * time.Second)
	c.loss = 0
	for end := c.now + time.Second; !sender.IsFlushed(); c.run(time.Millisecond) {
		if c.now > end {
			t.Fatal("it is not flushed after a second")
		}
	}
	sender.down = true
	c.run(2 * time.Second)
	c.expectAll(sender)
}

// A piece means the same when it is encoded again. Whatever pieces a member sends, the messages of another sender still arrive, and
// the receiver comes to rest.
func FuzzPieces(f *testing.F) {
	for kind := range kindFloor + 1 {
		p := piece{kind: kind, sequence: 7, seq: 3, age: time.Second, clock: 1 << 40, sender: "n2", text: []byte("text"),
			more: []uint64{4, 9}, expired: true}
		f.Add(p.encode()[1:], (&piece{kind: kindData, sequence: 7, seq: maxNumber}).encode()[1:])
	}
	for _, scope := range []multicast.Scope{multicast.WithinZone, multicast.AcrossZones} {
		f.Add((&piece{route: multicast.Route{Scope: scope, Limit: 1 << 63}, sequence: 7, seq: 1, sender: "n2"}).encode()[1:], []byte{})
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		c := newCluster(t, 0)
		// An input costs the rounds and the requests until its gaps expire, and a request over TCP has thousands of numbers.
		c.round, c.noTCP = 20*c.round, len(first)%16 != 0
		sender, n, _ := c.start("n0"), c.start("n1"), c.start("n2")
		c.send(sender, 10)
		c.run(2 * time.Second)
		for _, raw := range [][]byte{first, second, first} {
			raw = append([]byte{sequenceKind}, raw...)
			p, ok := parsePiece(raw)
			if again, _ := parsePiece(p.encode()); ok && !reflect.DeepEqual(p, again) {
				t.Fatalf("%+v became %+v", p, again)
			}
			if p.sequence != sender.sender.sequence.id && p.sender != "n0" {
				n.Receive(c.now, n.view, "n2", raw)
				c.ready(n)
			}
		}
		c.send(sender, 10)
		c.run(4 * retentionTime)
		c.expectAll(sender)
		if len(n.repair.lacking) > 0 || n.retention.heldBytes != 0 {
			t.Errorf("%d sequences still have gaps, and %d bytes are held", len(n.repair.lacking), n.retention.heldBytes)
		}
	})
}
