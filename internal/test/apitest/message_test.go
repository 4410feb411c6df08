package apitest

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A broadcast reaches all of 64 nodes within two seconds, though a fifth of the packets is lost, and
// each handles it once. Nobody is declared dead meanwhile, and values arrive within the same time.
func TestABroadcastReachesAll(t *testing.T) {
	testkit.SkipIfShort(t)
	virtual(t, 64, nil, func(c *cluster) {
		type arrival struct{ node, message string }
		var mu sync.Mutex
		got := map[arrival]int{}
		for _, n := range c.nodes {
			n.Handle("topic", func(m nekton.Message) ([]byte, error) {
				mu.Lock()
				defer mu.Unlock()
				got[arrival{n.Name(), m.From + " " + string(m.Body)}]++
				return nil, nil
			})
		}
		c.Lose(0.2)
		for i := range 10 {
			if err := c.nodes[i].Broadcast("topic", fmt.Append(nil, i)); err != nil {
				c.Fatal(err)
			}
			if err := c.nodes[i].Set("i", i); err != nil {
				c.Fatal(err)
			}
			c.until(2*time.Second, "all have the message and the value", func() bool {
				for j, n := range c.nodes {
					if read[int](n, c.nodes[i], "i") != i {
						return false
					}
					mu.Lock()
					count := got[arrival{n.Name(), fmt.Sprint("n", i, " ", i)}]
					mu.Unlock()
					if count == 0 && i != j {
						return false
					}
				}
				return true
			})
		}
		time.Sleep(10 * time.Second)
		for a, count := range got {
			if count != 1 {
				c.Errorf("%s has handled %q %d times", a.node, a.message, count)
			}
		}
		for _, n := range c.nodes {
			if failed := n.Stats().Failed; failed > 0 {
				c.Errorf("%s has declared %d members dead", n.Name(), failed)
			}
		}
		if err := c.nodes[0].Broadcast("topic", make([]byte, nekton.MaxBroadcast+1)); !errors.Is(err, nekton.ErrTooLarge) {
			c.Errorf("a broadcast above the limit: %v", err)
		}
	})
}

// All members handle the broadcasts of one sender in the order of sending, though repairs bring them in any order. Those that
// a member sends just before it leaves arrive, too.
func TestBroadcastsAreHandledInOrder(t *testing.T) {
	for _, lose := range []float64{0, 0.2} {
		for _, pause := range []time.Duration{0, time.Millisecond, 20 * time.Millisecond} {
			t.Run(fmt.Sprintf("%v %% lost, %v apart", 100*lose, pause), func(t *testing.T) {
				virtual(t, 10, nil, func(c *cluster) {
					var mu sync.Mutex
					got := map[string][]int{}
					listen := func(n *nekton.Node) {
						n.Handle("topic", func(m nekton.Message) ([]byte, error) {
							i, err := strconv.Atoi(string(m.Body))
							mu.Lock()
							defer mu.Unlock()
							got[n.Name()] = append(got[n.Name()], i)
							return nil, err
						})
					}
					for _, n := range c.nodes {
						listen(n)
					}
					c.Lose(lose)
					const times = 200
					for i := range times {
						if i == times/2 { // a newcomer hears the second half, and orders that, too
							c.Lose(0)
							listen(c.start(nil))
							c.until(5*time.Second, "it is a member", func() bool { return c.all(11) })
							c.Lose(lose)
						}
						if err := c.nodes[0].Broadcast("topic", strconv.AppendInt(nil, int64(i), 10)); err != nil {
							c.Fatal(err)
						}
						time.Sleep(pause)
					}
					_ = c.nodes[0].Close()
					time.Sleep(10 * time.Second)
					mu.Lock()
					defer mu.Unlock()
					for _, n := range c.nodes[1:] {
						want, list := times, got[n.Name()]
						if n == c.nodes[10] { // some that were sent before it came may reach it late
							want, list = times/2, slices.DeleteFunc(list, func(i int) bool { return i < times/2 })
						}
						if len(list) < want || !slices.IsSorted(list) {
							c.Errorf("%s has got %d of %d messages: %v", n.Name(), len(list), want, list)
						}
					}
				})
			})
		}
	}
}

// countBroadcasts returns for each node the numbers that it has handled, which are safe to read after synctest.Wait.
func (c *cluster) countBroadcasts(nodes ...*nekton.Node) []*[]uint32 {
	var all []*[]uint32
	for _, n := range nodes {
		got := new([]uint32)
		n.Handle("count", func(m nekton.Message) ([]byte, error) {
			*got = append(*got, binary.BigEndian.Uint32(m.Body))
			return nil, nil
		})
		all = append(all, got)
	}
	return all
}

// broadcastNumbers sends the numbers of a range in messages of 1 kB, and returns them.
func (c *cluster) broadcastNumbers(n *nekton.Node, from, to uint32, pause time.Duration) (sent []uint32) {
	for i := from; i < to; i++ {
		if err := n.Broadcast("count", append(binary.BigEndian.AppendUint32(nil, i), make([]byte, 996)...)); err != nil {
			c.Fatal(err)
		}
		sent = append(sent, i)
		time.Sleep(pause)
	}
	return sent
}

func TestBroadcastsAreCompleteOrderedAndCheapUnderLoad(t *testing.T) {
	type load struct {
		members, perSecond int
		span               time.Duration
		loss               float64
		crash              bool // of every eighth member, halfway through
	}
	loads := []load{{8, 2, 5 * time.Second, 0, false}, {8, 1000, time.Second / 2, 0, true}, {8, 100, 2 * time.Second, 0.2, false}}
	if os.Getenv("NEKTON_LONG") != "" {
		loads = append(loads, load{8, 1000, 40 * time.Second, 0, false}, load{8, 100, 40 * time.Second, 0.2, false},
			load{64, 1000, 3 * time.Second, 0, true}, load{64, 100, 10 * time.Second, 0.2, false})
	}
	for _, l := range loads {
		t.Run(fmt.Sprintf("%+v", l), func(t *testing.T) {
			virtual(t, l.members, nil, func(c *cluster) {
				time.Sleep(10 * time.Second)
				bytesSent := func() (sum uint64) {
					for _, n := range c.nodes {
						sum += n.Stats().BytesSent
					}
					return sum
				}
				got, before := c.countBroadcasts(c.nodes...), bytesSent()
				half, pause := uint32(l.span.Seconds()*float64(l.perSecond)/2), time.Second/time.Duration(l.perSecond)
				c.Lose(l.loss)
				sent := c.broadcastNumbers(c.nodes[0], 0, half, pause)
				for i := 1; i < l.members && l.crash; i += 8 {
					c.nodes[i].Kill()
				}
				sent = append(sent, c.broadcastNumbers(c.nodes[0], half, 2*half, pause)...)
				synctest.Sleep(3 * time.Second)
				delivered := 0
				for i := 1; i < l.members; i++ {
					delivered += 1000 * len(*got[i])
					if killed := l.crash && i%8 == 1; !killed && !slices.Equal(*got[i], sent) {
						c.Errorf("n%d has handled %d of %d messages; in order: %v", i, len(*got[i]), len(sent), slices.IsSorted(*got[i]))
					}
				}
				cost := float64(bytesSent()-before) / float64(delivered)
				c.Logf("%.2f bytes sent per byte delivered", cost)
				if cost > 4 {
					c.Errorf("%.2f bytes were sent per byte delivered, want at most 4", cost)
				}
			})
		})
	}
}

// A partition only delays broadcasts while they are retained. After a longer one, the member counts those that it has missed, although
// the sender has sent nothing since.
func TestAPartitionedMemberCatchesUpOrCountsTheGap(t *testing.T) {
	for lasts, lost := range map[time.Duration]uint64{15 * time.Second: 0, time.Minute: 10} {
		virtual(t, 3, nil, func(c *cluster) {
			got := c.countBroadcasts(c.nodes[2])[0]
			time.Sleep(time.Minute) // so that the processes are older than the retention
			sent := c.broadcastNumbers(c.nodes[0], 0, 5, time.Second)
			c.Split([]string{"n0", "n1"}, []string{"n2"})
			sent = append(sent, c.broadcastNumbers(c.nodes[0], 5, 15, time.Millisecond)...)
			time.Sleep(lasts)
			c.Split()
			synctest.Sleep(15 * time.Second)
			if counted := c.nodes[2].Stats().MessagesLost; !slices.Equal(*got, sent[:15-lost]) || counted != lost ||
				c.log.Count("skipped broadcasts") != int(min(lost, 1)) {
				c.Errorf("after a partition of %v, the member has handled %v, and counted %d as lost", lasts, *got, counted)
			}
		})
	}
}

// All members still retain the message that has made a process restart. Its successor handles only later ones.
func TestARestartedProcessHandlesNoEarlierBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, helper := nektontest.NewCluster(t, startQuietly, "a", "b", "c"), &cluster{T: t}
		c.WaitAgreed()
		time.Sleep(time.Second)
		helper.broadcastNumbers(c.Running()["a"], 0, 49, 20*time.Millisecond)
		helper.broadcastNumbers(c.Running()["a"], 49, 50, 0)
		synctest.Wait() // the restart takes no virtual time, so clocks alone cannot tell that this message is older
		c.Crash("c")
		got := helper.countBroadcasts(c.Start("c"))[0]
		c.WaitAgreed()
		sent := helper.broadcastNumbers(c.Running()["a"], 50, 55, 0)
		synctest.Sleep(5 * time.Second)
		if lost := c.Running()["c"].Stats().MessagesLost; !slices.Equal(*got, sent) || lost > 0 {
			t.Errorf("the new process has handled %v, and counted %d as lost; want %v", *got, lost, sent)
		}
	})
}

// A paused member reads a broadcast long after it was sent, and is then the only one that can supply it.
func TestAPausedMemberPassesNoEarlierBroadcastToANewProcess(t *testing.T) {
	for _, pause := range []time.Duration{200 * time.Millisecond, 2 * time.Second, 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c, helper := nektontest.NewCluster(t, startQuietly, "a", "b", "c"), &cluster{T: t}
			c.WaitAgreed()
			time.Sleep(time.Second)
			c.Pause("a")
			c.Split([]string{"c"})
			helper.broadcastNumbers(c.Running()["b"], 0, 5, 0)
			time.Sleep(pause / 2)
			c.Crash("b")
			c.Split()
			got := helper.countBroadcasts(c.Start("b"))[0]
			time.Sleep(pause / 2)
			c.Pause()
			synctest.Sleep(time.Minute)
			if lost := c.Running()["b"].Stats().MessagesLost; len(*got) > 0 || lost > 0 {
				t.Errorf("after a pause of %v, the new process has handled %v, and counted %d as lost", pause, *got, lost)
			}
		})
	}
}

// Close waits until the broadcasts of the node are sent. If its second is too short for that, it says how many are lost.
func TestCloseSendsTheLastBroadcasts(t *testing.T) {
	for _, test := range []struct {
		size, messages int
		lose           float64
		within         time.Duration
	}{
		{size: 10, messages: 0, within: 10 * time.Millisecond},
		{size: 10, messages: 1, within: 100 * time.Millisecond},
		{size: 2, messages: 10, within: time.Second},
		{size: 10, messages: 10, lose: 0.2, within: time.Second},
		{size: 10, messages: 60, within: time.Second},
		{size: 3, messages: 300, within: time.Second},
		{size: 3, messages: 4096, within: 2500 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%d among %d", test.messages, test.size), func(t *testing.T) {
			virtual(t, test.size, nil, func(c *cluster) {
				got := make([]atomic.Int64, test.size)
				for i, n := range c.nodes[1:] { // with a handler, the sender would also wait for requests
					n.Handle("topic", func(nekton.Message) ([]byte, error) { got[i+1].Add(1); return nil, nil })
				}
				c.Lose(test.lose)
				for range test.messages {
					if err := c.nodes[0].Broadcast("topic", make([]byte, nekton.MaxBroadcast)); err != nil {
						c.Fatal(err)
					}
				}
				began := time.Now()
				if err := c.nodes[0].Close(); err != nil || time.Since(began) > test.within {
					c.Errorf("Close has taken %v, and %v is allowed; error: %v", time.Since(began), test.within, err)
				}
				time.Sleep(10 * time.Second)
				for i, n := range c.nodes[1:] {
					if handled := int(got[i+1].Load()); handled != test.messages {
						c.Errorf("%s has got %d of %d messages", n.Name(), handled, test.messages)
					}
				}
			})
		})
	}
}

// Values do not wait for broadcasts, although these fill every packet.
func TestBroadcastsHoldUpNoValue(t *testing.T) {
	virtual(t, 8, nil, func(c *cluster) {
		var took time.Duration
		const values = 20
		for i := range 10 * values {
			for _, n := range c.nodes {
				_ = n.Broadcast("topic", make([]byte, 100)) // which may return ErrBusy
			}
			time.Sleep(100 * time.Millisecond)
			if value := fmt.Sprintf("%0300d", i); i%10 == 9 {
				if err := c.nodes[1].Set("key", value); err != nil {
					c.Fatal(err)
				}
				took += c.until(5*time.Second, "all have the value", func() bool {
					return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool { return read[string](n, c.nodes[1], "key") != value })
				})
			}
		}
		if took/values > 600*time.Millisecond {
			c.Errorf("a value takes %v", took/values)
		}
	})
}

// withoutUDP is a network that has connections only.
type withoutUDP struct{ nekton.Network }

func (withoutUDP) ListenPacket(string, string) (net.PacketConn, error) {
	return nil, errors.ErrUnsupported
}

func TestANetworkWithoutUDPWillDo(t *testing.T) {
	virtual(t, 8, func(c *nekton.Config) { c.Network = withoutUDP{c.Network} }, func(c *cluster) {
		_ = c.nodes[3].Set("key", "value")
		c.until(time.Second, "all can read it", func() bool {
			for _, n := range c.nodes {
				if read[string](n, c.nodes[3], "key") != "value" {
					return false
				}
			}
			return true
		})
		c.nodes[5].Kill()
		c.nodes = append(c.nodes[:5], c.nodes[6:]...)
		c.until(5*time.Second, "the crash is known", func() bool { return c.all(7) }) // internal/test/perftest judges the time
		time.Sleep(time.Minute)
		if !c.all(7) || c.nodes[0].Stats().FalseAlarms > 0 {
			c.Errorf("a minute later: %v", c.nodes[0].Members())
		}
	})
}

// handshaking is a network whose connections speak TLS with the first byte that is written.
type handshaking struct{ withoutUDP }

func (h handshaking) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := h.withoutUDP.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), nil
}

// A host that takes connections, and then says nothing, keeps no node from its end.
func TestASilentHostHoldsUpNoClose(t *testing.T) {
	virtual(t, 1, func(c *nekton.Config) { c.Join, c.Network = []string{"silent"}, handshaking{withoutUDP{c.Network}} }, func(c *cluster) {
		l, err := c.Host("silent").Listen("tcp", ":7946")
		if err != nil {
			c.Fatal(err)
		}
		defer l.Close()
		time.Sleep(time.Minute)
		began := time.Now()
		if err := c.nodes[0].Close(); err != nil || time.Since(began) > time.Second {
			c.Errorf("Close returned %v after %v", err, time.Since(began))
		}
	})
}

func TestABroadcastIsNotForThoseWhoComeLater(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		for range 10_000 {
			if err := c.nodes[0].Broadcast("topic", nil); err != nil {
				c.Fatalf("a node that is alone: %v", err)
			}
		}
		later, got := c.start(nil), atomic.Int32{}
		later.Handle("topic", func(nekton.Message) ([]byte, error) { got.Add(1); return nil, nil })
		time.Sleep(10 * time.Second)
		if got.Load() > 0 {
			c.Errorf("it gets %d old messages", got.Load())
		}
	})
}

// A broadcast that does not fit into a packet is refused, and the longest that does arrives.
func TestEveryBroadcastThatIsTakenArrives(t *testing.T) {
	long := func(c *nekton.Config) { c.Name += strings.Repeat("x", 60) }
	virtual(t, 4, long, func(c *cluster) {
		var got atomic.Int32
		longest := 0
		for size := range 256 {
			topic := strings.Repeat("t", size)
			c.nodes[1].Handle(topic, func(nekton.Message) ([]byte, error) { got.Add(1); return nil, nil })
			err := c.nodes[0].Broadcast(topic, make([]byte, nekton.MaxBroadcast))
			if err == nil {
				longest++
			} else if !errors.Is(err, nekton.ErrTooLarge) {
				c.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if n := int(got.Load()); n != longest || longest < 100 || longest == 256 {
			c.Errorf("%d of %d broadcasts have arrived", n, longest)
		}
	})
}

func TestTooManyBroadcastsGetErrBusy(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		var err error
		for i := 0; i < 100000 && err == nil; i++ {
			err = c.nodes[0].Broadcast("topic", make([]byte, nekton.MaxBroadcast))
		}
		if !errors.Is(err, nekton.ErrBusy) {
			c.Error(err)
		}
	})
}

// A node that has run for a while does not take its own broadcasts for those of others.
func TestABroadcastDoesNotComeBack(t *testing.T) {
	virtual(t, 8, nil, func(c *cluster) {
		var back atomic.Int64
		c.nodes[0].Handle("topic", func(nekton.Message) ([]byte, error) { back.Add(1); return nil, nil })
		time.Sleep(2 * time.Minute)
		for range 100 {
			if err := c.nodes[0].Broadcast("topic", nil); err != nil {
				c.Fatal(err)
			}
			time.Sleep(110 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		if n := back.Load(); n > 0 {
			c.Errorf("%d of 100 broadcasts came back to who has sent them", n)
		}
	})
}

// Messages that wait for a handler go to the one that replaces it.
func TestAnotherHandlerTakesWhatWaits(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		busy := make(chan struct{})
		defer close(busy)
		n := c.nodes[0]
		n.Handle("topic", func(nekton.Message) ([]byte, error) { <-busy; return nil, nil })
		_ = n.Broadcast("topic", nil)
		go func() { _, _ = c.nodes[1].Ask(c.Context(), "n0", "topic", nil) }()
		time.Sleep(time.Second)
		answered := make(chan string, 1)
		go func() {
			answer, err := c.nodes[1].Ask(c.Context(), "n0", "topic", nil)
			if err != nil {
				answer = []byte(err.Error())
			}
			answered <- string(answer)
		}()
		time.Sleep(time.Second)
		n.Handle("topic", func(nekton.Message) ([]byte, error) { return []byte("new"), nil })
		select {
		case answer := <-answered:
			if answer != "new" {
				c.Errorf("the answer is %q", answer)
			}
		case <-time.After(time.Minute):
			c.Error("nobody answers")
		}
	})
}

// A node that is being closed waits for busy handlers, and gives them nothing more to do.
func TestCloseBeginsNoFurtherMessage(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n, handled := c.nodes[0], atomic.Int32{}
		for i := range 20 {
			topic := fmt.Sprint(i)
			n.Handle(topic, func(nekton.Message) ([]byte, error) { handled.Add(1); time.Sleep(5 * time.Second); return nil, nil })
			for range 2 {
				go func() { _, _ = n.Ask(c.Context(), n.Name(), topic, nil) }()
			}
		}
		time.Sleep(time.Second)
		if n.Kill(); handled.Load() > 20 {
			c.Errorf("%d calls began after the end", handled.Load()-20)
		}
	})
}

// While a handler is busy, others cannot fill the memory with messages for it.
func TestMessagesThatWaitTakeLimitedMemory(t *testing.T) {
	testkit.SkipIfShort(t)
	virtual(t, 4, nil, func(c *cluster) {
		busy := make(chan struct{})
		defer close(busy)
		c.nodes[0].Handle("topic", func(nekton.Message) ([]byte, error) { <-busy; return nil, nil })
		body := make([]byte, nekton.MaxMessage)
		var group sync.WaitGroup
		var refused atomic.Int32
		for _, caller := range c.nodes[1:] {
			for range 50 {
				group.Go(func() {
					_, err := caller.Ask(c.Context(), "n0", "topic", body)
					if errors.Is(err, nekton.ErrBusy) {
						refused.Add(1)
					}
				})
			}
			time.Sleep(time.Second)
		}
		group.Wait()
		if want := int32(150 - 129); refused.Load() != want { // one is being handled, and 128 wait
			c.Errorf("of 150 messages of 1 MiB, %d were refused, want %d", refused.Load(), want)
		}
	})
}

// Messages from before the join are still retained, and the new node has to find where its own begin.
func TestANodeThatJoinsDuringBroadcastsHandlesThemInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, startQuietly, "a", "b", "c", "d", "e")
		c.WaitAgreed()
		time.Sleep(time.Second)
		var mu sync.Mutex
		var got []uint16
		const before, total = 30, 50
		for i := range uint16(total) {
			if i == before {
				c.Start("new").Handle("count", func(m nekton.Message) ([]byte, error) {
					mu.Lock()
					defer mu.Unlock()
					got = append(got, binary.BigEndian.Uint16(m.Body))
					return nil, nil
				})
				c.WaitAgreed()
			}
			if err := c.Running()["a"].Broadcast("count", append(binary.BigEndian.AppendUint16(nil, i), make([]byte, 1000)...)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if first := slices.Index(got, before); !slices.IsSorted(got) || first < 0 || len(got)-first != total-before {
			t.Errorf("the new node has handled %v; want increasing numbers, and all from %d to %d", got, before, total-1)
		}
	})
}
