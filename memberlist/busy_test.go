package memberlist

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A hooked transport calls a function before each write.
type hooked struct {
	Transport
	before func(packet []byte, addr string)
}

func (h hooked) WriteTo(packet []byte, addr string) (time.Time, error) {
	h.before(packet, addr)
	return h.Transport.WriteTo(packet, addr)
}

// hookedCluster starts nodes that pass no message on. Once they are idle, the first one's writes call before.
func hookedCluster(t *testing.T, size int, before func(packet []byte, addr string)) (nodes []*Memberlist, programs []*program) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // until no write is blocked
	w, isIdle := new(wire), new(atomic.Bool)
	for i := range size {
		programs = append(programs, newProgram(""))
		nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
			programs[i].attach(c)
			c.GossipInterval = 200 * time.Millisecond
			c.ProbeInterval = 0
			c.EnableCompression = false
			c.UDPBufferSize = 10 << 20
			c.Transport = hooked{c.Transport, func(packet []byte, addr string) {
				if i == 0 && isIdle.Load() {
					before(packet, addr)
				}
			}}
		}))
		join(t, nodes[i], nodes[0])
	}
	time.Sleep(time.Minute)
	isIdle.Store(true)
	return nodes, programs
}

func TestBlockedWritesSpendNoBroadcastsAndHoldUpNoProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var blocked atomic.Int32
		release := make(chan struct{})
		nodes, programs := hookedCluster(t, 4, func(packet []byte, _ string) {
			if bytes.Contains(packet, []byte("news")) {
				blocked.Add(1)
				<-release
			}
		})
		for i := range 20 {
			programs[0].queue.QueueBroadcast(message(fmt.Sprint("news ", i)))
			time.Sleep(250 * time.Millisecond)
		}
		if queued := programs[0].queue.NumQueued(); queued < 19 || blocked.Load() > 2 {
			t.Errorf("%d of 20 broadcasts are still queued, and %d writes block", queued, blocked.Load())
		}
		if err := nodes[0].UpdateNode(5 * time.Second); err == nil {
			t.Error("the node's own update counts as sent")
		}
		peer := nodes[1].config.Transport.(hooked).Transport.(*MockTransport).addr
		if _, err := nodes[0].Ping("n1", &peer); err != nil {
			t.Error(err)
		}
		close(release)
		for _, p := range programs[1:] {
			eventually(t, "the last broadcast arrives", func() bool { return p.has("message news 19") })
		}
	})
}

func TestOneBlockedAddressDelaysNoOtherGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gone atomic.Value
		nodes, programs := hookedCluster(t, 4, func(_ []byte, addr string) {
			time.Sleep(20 * time.Millisecond) // the network has become slower too
			if gone.Load() == addr {
				time.Sleep(10 * time.Second)
			}
		})
		gone.Store(nodes[3].LocalNode().Address())
		for i := range 30 {
			text := fmt.Sprint("news ", i)
			programs[0].queue.QueueBroadcast(message(text))
			time.Sleep(time.Second)
			if !programs[1].has("message "+text) || !programs[2].has("message "+text) {
				t.Errorf("%q is late", text)
			}
		}
	})
}

func TestManyBroadcastsSharePackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var packets atomic.Int32
		_, programs := hookedCluster(t, 2, func([]byte, string) { packets.Add(1) })
		synctest.Wait()
		for i := range 600 {
			programs[0].queue.QueueBroadcast(message(fmt.Sprint(i)))
		}
		time.Sleep(2 * time.Second)
		for i := range 600 {
			if !programs[1].has(fmt.Sprint("message ", i)) {
				t.Fatalf("message %d is lost", i)
			}
		}
		if got := packets.Load(); got != 9 {
			t.Errorf("%d packets, want three for each of three transmissions", got)
		}
	})
}
