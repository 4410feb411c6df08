//go:build go1.25

package nekton_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
)

// A broadcast reaches all of 64 nodes within two seconds, though a fifth of the packets is lost, and
// each handles it once. Nobody is declared dead meanwhile, and values arrive within the same time.
func TestABroadcastReachesAll(t *testing.T) {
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

// All members handle the broadcasts of one sender in the order of sending, though gossip brings them in any order. Those that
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

// Nobody handles a message twice, also if for minutes there are more of them than gossip can repeat.
func TestAFloodRepeatsNoBroadcast(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		var got [2]atomic.Int64
		for i, n := range c.nodes {
			n.Handle("topic", func(nekton.Message) ([]byte, error) { got[i].Add(1); return nil, nil })
		}
		const seconds, each = 100, 40
		for range seconds {
			for range each {
				if err := c.nodes[0].Broadcast("topic", make([]byte, nekton.MaxBroadcast)); err != nil {
					c.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		time.Sleep(2 * time.Minute)
		if own, other := got[0].Load(), got[1].Load(); own != 0 || other != seconds*each {
			c.Errorf("of %d messages, the sender has handled %d and the other member %d", seconds*each, own, other)
		}
	})
}

// Close waits until the broadcasts of the node are sent. If its second is too short for that, it says how many are lost.
func TestCloseSendsTheLastBroadcasts(t *testing.T) {
	for _, test := range []struct {
		size, messages int
		lose           float64
		within         time.Duration
		tooMany        bool
	}{
		{size: 10, messages: 0, within: 10 * time.Millisecond},
		{size: 10, messages: 1, within: 100 * time.Millisecond},
		{size: 2, messages: 10, within: time.Second},
		{size: 10, messages: 10, lose: 0.2, within: time.Second},
		{size: 10, messages: 60, within: time.Second},
		{size: 3, messages: 300, within: time.Second, tooMany: true},
	} {
		t.Run(fmt.Sprintf("%d among %d", test.messages, test.size), func(t *testing.T) {
			virtual(t, test.size, nil, func(c *cluster) {
				got := make([]atomic.Int64, test.size)
				for i, n := range c.nodes {
					n.Handle("topic", func(nekton.Message) ([]byte, error) { got[i].Add(1); return nil, nil })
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
				lost := test.messages - int(got[1].Load())
				for i, n := range c.nodes[1:] {
					if handled := int(got[i+1].Load()); handled != test.messages-lost || (lost > 0) != test.tooMany {
						c.Errorf("%s has got %d of %d messages", n.Name(), handled, test.messages)
					}
				}
				// The socket may close while the last packet is on its way there.
				counted := c.log.count(fmt.Sprintf("unsent=%d\n", lost))+c.log.count(fmt.Sprintf("unsent=%d\n", lost-1)) == 1
				if warned := c.log.count("dropped broadcasts") > 0; warned != test.tooMany || warned && !counted {
					c.Errorf("%d are lost, and the log has: %s", lost, c.log.text.String())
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

func TestAskReturnsTheAnswer(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		asker, other := c.nodes[0], c.nodes[1]
		for _, n := range c.nodes {
			n.Handle("echo", func(m nekton.Message) ([]byte, error) { return append([]byte(m.From+" "), m.Body...), nil })
			n.Handle("fail", func(nekton.Message) ([]byte, error) { return nil, errors.New("no disk") })
			n.Handle("close", func(nekton.Message) ([]byte, error) { return nil, net.ErrClosed }) // of another connection
			n.Handle("hang", func(nekton.Message) ([]byte, error) { time.Sleep(5 * time.Second); return nil, nil })
		}
		large := bytes.Repeat([]byte{7}, nekton.MaxMessage-3)
		for _, body := range [][]byte{nil, []byte("hello"), large} {
			for _, n := range []*nekton.Node{other, asker} {
				answer, err := asker.Ask(c.Context(), n.Name(), "echo", body)
				if err != nil || !bytes.Equal(answer, append([]byte("n0 "), body...)) {
					c.Errorf("%s, asked with %d bytes, answers %d: %v", n.Name(), len(body), len(answer), err)
				}
			}
		}
		for _, topic := range []string{"fail", "close", "unknown"} {
			for _, n := range []*nekton.Node{other, asker} {
				var answered *nekton.AnswerError
				_, err := asker.Ask(c.Context(), n.Name(), topic, nil)
				if !errors.As(err, &answered) || answered.Member != n.Name() || errors.Is(err, nekton.ErrNoHandler) != (topic == "unknown") {
					c.Errorf("%s, asked to %s: %v", n.Name(), topic, err)
				}
			}
		}
		if _, err := asker.Ask(c.Context(), "nobody", "echo", nil); !errors.Is(err, nekton.ErrNoMember) {
			c.Errorf("nobody was asked: %v", err)
		}
		if _, err := asker.Ask(c.Context(), "n1", "echo", append(large, large...)); !errors.Is(err, nekton.ErrTooLarge) {
			c.Errorf("a message above the limit: %v", err)
		}
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if _, err := asker.Ask(ctx, "n1", "hang", nil); !errors.Is(err, context.DeadlineExceeded) {
			c.Errorf("a handler takes longer than we wait: %v", err)
		}
	})
}

// Whoever asks a member that is restarting gets the answer of the next process. No one is told that a process has answered
// which was not meant.
func TestAskOutlivesARestart(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 0, "after half a second": 500 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 4, nil, func(c *cluster) {
				stop, done := make(chan struct{}), make(chan struct{})
				c.nodes[1].Handle("topic", func(nekton.Message) ([]byte, error) { return []byte("old"), nil })
				asker, last, lost := c.nodes[0], "", 0
				go func() {
					defer close(done)
					for ; ; time.Sleep(10 * time.Millisecond) {
						select {
						case <-stop:
							return
						default:
						}
						answer, err := asker.Ask(c.Context(), "n1", "topic", nil)
						if last = string(answer); errors.As(err, new(*nekton.AnswerError)) {
							c.Error(err)
						} else if err != nil {
							lost++
						}
					}
				}()
				time.Sleep(time.Second)
				c.nodes[1].Kill()
				time.Sleep(pause)
				c.nodes[1] = c.start(func(config *nekton.Config) { config.Name, config.Network = "n1", c.Host("n1") })
				c.nodes = c.nodes[:4]
				c.nodes[1].Handle("topic", func(nekton.Message) ([]byte, error) { return []byte("new"), nil })
				time.Sleep(5 * time.Second)
				close(stop)
				if <-done; last != "new" || lost > 1 { // one may have been under way when the process ended
					c.Errorf("the last answer is %q; %d were lost", last, lost)
				}
			})
		})
	}
}

// Another cluster may get the address of a member that has just died. Its answers are none.
func TestAnotherClusterDoesNotAnswer(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.nodes[1].Kill()
		c.nodes[1] = c.start(func(config *nekton.Config) { config.Name, config.Network, config.Cluster = "x", c.Host("n1"), "other" })
		c.nodes = c.nodes[:3]
		if _, err := c.nodes[0].Ask(c.Context(), "n1", "topic", nil); !errors.Is(err, nekton.ErrNoMember) {
			c.Error(err)
		}
	})
}

// Thousands of questions at once take turns. If a thousand wait for a slow handler, its node is busy, which is no answer.
func TestManyQuestionsAtOnce(t *testing.T) {
	virtual(t, 4, nil, func(c *cluster) {
		asked := c.nodes[0]
		asked.Handle("topic", func(nekton.Message) ([]byte, error) { time.Sleep(time.Millisecond); return nil, nil })
		ask := func(n *nekton.Node, times int) (busy int) {
			var group sync.WaitGroup
			var mu sync.Mutex
			for range times {
				group.Go(func() {
					_, err := n.Ask(c.Context(), asked.Name(), "topic", nil)
					mu.Lock()
					defer mu.Unlock()
					if errors.Is(err, nekton.ErrBusy) && !errors.As(err, new(*nekton.AnswerError)) {
						busy++
					} else if err != nil {
						c.Error(err)
					}
				})
			}
			group.Wait()
			return busy
		}
		if busy := ask(c.nodes[1], 3000); busy > 0 {
			c.Errorf("%d of 3000 questions found the node busy", busy)
		}
		if busy := ask(asked, 1500); busy < 450 || busy > 500 {
			c.Errorf("%d of 1500 questions to itself found the node busy", busy)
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
		c.until(5*time.Second, "the crash is known", func() bool { return c.all(7) }) // internal/bounds judges the time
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

func TestTooManyBroadcastsAreRefused(t *testing.T) {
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

// A node that asks itself waits no longer than its context allows, as with others.
func TestAskingOneselfEndsInTime(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		n := c.nodes[0]
		n.Handle("topic", func(nekton.Message) ([]byte, error) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			return n.Ask(ctx, n.Name(), "topic", nil) // its handler is busy
		})
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, err := n.Ask(ctx, n.Name(), "topic", nil)
		if took := time.Since(began); took > 2*time.Second {
			c.Errorf("it took %v: %v", took, err)
		}
		n.Handle("late", func(nekton.Message) ([]byte, error) { c.Error("nobody waits for this answer"); return nil, nil })
		ended, end := context.WithCancel(ctx)
		end()
		_, err = n.Ask(ended, n.Name(), "late", nil)
		if synctest.Wait(); !errors.Is(err, context.Canceled) {
			c.Errorf("the context has ended before: %v", err)
		}
		n.Kill()
		if _, err := n.Ask(ctx, n.Name(), "topic", nil); !errors.Is(err, net.ErrClosed) {
			c.Errorf("after the end of the node: %v", err)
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

// Handlers that never return take no streams from others.
func TestStuckHandlersLeaveStreamsFree(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		n, never := c.nodes[0], make(chan struct{})
		defer close(never)
		for i := range 2 {
			n.Handle(fmt.Sprint("stuck", i), func(nekton.Message) ([]byte, error) { <-never; return nil, nil })
		}
		n.Handle("topic", func(nekton.Message) ([]byte, error) { return nil, nil })
		var group sync.WaitGroup
		for i := range 1200 {
			group.Go(func() { _, _ = c.nodes[1].Ask(c.Context(), "n0", fmt.Sprint("stuck", i%2), nil) })
			time.Sleep(20 * time.Millisecond)
		}
		group.Wait()
		if _, err := c.nodes[1].Ask(c.Context(), "n0", "topic", nil); err != nil {
			c.Error(err)
		}
	})
}

// A node that ends while it is asked has not answered.
func TestANodeThatEndsDoesNotAnswer(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		stop, answers := make(chan struct{}), make(chan error)
		c.nodes[1].Handle("topic", func(nekton.Message) ([]byte, error) { <-stop; return nil, nil })
		for range 500 {
			go func() {
				_, err := c.nodes[0].Ask(c.Context(), "n1", "topic", nil)
				answers <- err
			}()
		}
		time.Sleep(time.Second)
		go c.nodes[1].Kill()
		wrong := 0
		for range 500 {
			var answered *nekton.AnswerError
			if errors.As(<-answers, &answered) {
				wrong++
			}
		}
		close(stop)
		if wrong > 0 {
			c.Errorf("%d of 500 have got an answer", wrong)
		}
	})
}

// A handler may use the memory of its answers again.
func TestAnAnswerBelongsToTheAsker(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n, memory := c.nodes[0], []byte(nil)
		n.Handle("echo", func(m nekton.Message) ([]byte, error) {
			memory = append(memory[:0], m.Body...)
			return memory, nil
		})
		first, _ := n.Ask(c.Context(), n.Name(), "echo", []byte("first"))
		other, _ := n.Ask(c.Context(), n.Name(), "echo", []byte("other"))
		if string(first) != "first" || string(other) != "other" {
			c.Errorf("the answers are %q and %q", first, other)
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
	virtual(t, 2, nil, func(c *cluster) {
		busy := make(chan struct{})
		c.nodes[0].Handle("topic", func(nekton.Message) ([]byte, error) { <-busy; return nil, nil })
		body, failed := make([]byte, nekton.MaxMessage), 0
		for range 3 {
			var group sync.WaitGroup
			var mu sync.Mutex
			for range 50 {
				group.Go(func() {
					_, err := c.nodes[1].Ask(c.Context(), "n0", "topic", body)
					if errors.Is(err, nekton.ErrBusy) {
						mu.Lock()
						defer mu.Unlock()
						failed++
					}
				})
			}
			group.Wait() // until nobody waits for an answer any more
		}
		if want := 150 - 129; failed != want { // one is being handled, and 128 wait
			c.Errorf("of 150 messages of 1 MiB, %d were refused, want %d", failed, want)
		}
		close(busy)
	})
}

// Broadcasts that are sent in a burst arrive within seconds, as others do.
func TestABurstOfBroadcastsArrivesSoon(t *testing.T) {
	virtual(t, 8, nil, func(c *cluster) {
		got := make(chan bool, 1000)
		c.nodes[5].Handle("topic", func(nekton.Message) ([]byte, error) { got <- true; return nil, nil })
		for range 300 {
			if err := c.nodes[0].Broadcast("topic", make([]byte, 1000)); err != nil {
				c.Fatal(err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		if len(got) != 300 {
			c.Errorf("%d of 300 have arrived after two seconds", len(got))
		}
	})
}

func TestAskAllYieldsEachAnswerAsItComes(t *testing.T) {
	virtual(t, 5, nil, func(c *cluster) {
		for i, n := range c.nodes {
			if i == 4 {
				continue // it has no handler
			}
			n.Handle("wait", func(m nekton.Message) ([]byte, error) {
				time.Sleep(time.Duration(5-i) * time.Second)
				return append(m.Body, n.Name()...), nil
			})
		}
		began := time.Now()
		var order []string
		for a := range c.nodes[0].AskAll(context.Background(), c.nodes[0].Members(), "wait", []byte("I am ")) {
			var refused *nekton.AnswerError
			if want := "I am " + a.Member.Name; a.Member.Name == c.nodes[4].Name() && !errors.As(a.Err, &refused) ||
				a.Member.Name != c.nodes[4].Name() && string(a.Body) != want {
				c.Errorf("%s answers %q, %v", a.Member.Name, a.Body, a.Err)
			}
			order = append(order, a.Member.Name)
		}
		want := []string{c.nodes[4].Name(), c.nodes[3].Name(), c.nodes[2].Name(), c.nodes[1].Name(), c.nodes[0].Name()}
		if took := time.Since(began); !slices.Equal(order, want) || took > 6*time.Second {
			c.Errorf("%v answer in %v, want %v", order, took, want)
		}

		for range c.nodes[0].AskAll(context.Background(), c.nodes[0].Members(), "wait", nil) {
			break // the others need not be waited for
		}
		if took := time.Since(began); took > 7*time.Second {
			c.Errorf("a loop that ends at once has taken %v", took)
		}
	})
}
