package apitest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

// answerAfter returns a handler that takes that long.
func answerAfter(d time.Duration) func(nekton.Message) ([]byte, error) {
	return func(nekton.Message) ([]byte, error) { time.Sleep(d); return nil, nil }
}

// askWithin sends a request with a timeout.
func askWithin(timeout time.Duration, from *nekton.Node, to, topic string, body []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := from.Ask(ctx, to, topic, body)
	return err
}

// burst sends concurrent requests on the topic "get", which leave as many idle connections. All must succeed within a second.
func (c *cluster) burst(from *nekton.Node, to string, count int) {
	var group sync.WaitGroup
	for range count {
		group.Go(func() {
			if err := askWithin(time.Second, from, to, "get", nil); err != nil {
				c.Error(err)
			}
		})
	}
	group.Wait()
}

// atEachLatency runs a test without latency, and with round trips of 2 and 80 ms. The nodes answer "get" in 5 ms and "slow" in 300 ms.
// It logs the connections of n0.
func atEachLatency(t *testing.T, size int, test func(c *cluster, dials *connLog, roundTrip time.Duration)) {
	for _, roundTrip := range []time.Duration{0, 2 * time.Millisecond, 80 * time.Millisecond} {
		t.Run(fmt.Sprint("round trip ", roundTrip), func(t *testing.T) {
			var dials connLog
			change := func(c *nekton.Config) {
				dials.on("n0")(c)
				c.Voters = []string{"n0", "n1", "n2"}[:size]
				c.Handlers = map[string]nekton.Handler{
					"get":  {Func: answerAfter(5 * time.Millisecond), Concurrency: 128},
					"slow": {Func: answerAfter(300 * time.Millisecond), Concurrency: 128},
				}
			}
			virtual(t, size, change, func(c *cluster) {
				c.Delay(nektontest.Link{}, roundTrip/2, roundTrip/2)
				time.Sleep(2 * time.Second)
				test(c, &dials, roundTrip)
			})
		})
	}
}

func TestConnectionsThatGoSilentFailOneRequest(t *testing.T) {
	for name, lose := range map[string]func(from *nekton.Node) error{
		"a timeout":       func(from *nekton.Node) error { return askWithin(time.Second, from, "n1", "get", nil) },
		"a short timeout": func(from *nekton.Node) error { return askWithin(time.Millisecond, from, "n1", "get", nil) },
		"a blocked write": func(from *nekton.Node) error {
			return askWithin(time.Second, from, "n1", "get", make([]byte, nekton.MaxMessage))
		},
		"a cancellation": func(from *nekton.Node) error {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(time.Second, cancel)
			_, err := from.Ask(ctx, "n1", "get", nil)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			atEachLatency(t, 2, func(c *cluster, _ *connLog, _ time.Duration) {
				for range 2 { // the second time, a slow handler has caused a false alarm
					c.burst(c.nodes[0], "n1", 20)
					time.Sleep(time.Second)
					c.Silence(nektontest.Link{})
					if lose(c.nodes[0]) == nil {
						c.Fatal("a silent connection has carried a request")
					}
					c.burst(c.nodes[0], "n1", 1)
					c.burst(c.nodes[0], "n1", 10)
					_ = askWithin(100*time.Millisecond, c.nodes[0], "n1", "slow", nil)
					c.burst(c.nodes[0], "n1", 1)
				}
			})
		})
	}
}

func TestTheRequestAfterAnOverdueOneDialsAtOnce(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, _ *connLog, roundTrip time.Duration) {
		began := time.Now()
		c.burst(c.nodes[0], "n1", 5)
		withDial := time.Since(began)
		c.Silence(nektontest.Link{})
		_ = askWithin(time.Second, c.nodes[0], "n1", "get", nil)
		began = time.Now()
		if c.burst(c.nodes[0], "n1", 1); time.Since(began) > withDial {
			c.Errorf("the request took %v, and the first one to that member %v", time.Since(began), withDial)
		}
	})
}

// The deadline ends before a ping is overdue, and a false alarm has made the node wait for pings.
func TestTightDeadlinesAreMetAgainAfterConnectionsGoSilent(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, _ *connLog, roundTrip time.Duration) {
		c.burst(c.nodes[0], "n1", 20)
		_ = askWithin(100*time.Millisecond, c.nodes[0], "n1", "slow", nil)
		c.burst(c.nodes[0], "n1", 1)
		time.Sleep(time.Second)
		c.Silence(nektontest.Link{})
		failed := 0
		for failed < 20 && askWithin(roundTrip*5/4+6*time.Millisecond, c.nodes[0], "n1", "get", nil) != nil {
			failed++
		}
		if failed > 5 { // a dial takes longer than one of these deadlines
			c.Errorf("%d requests in a row have failed", failed)
		}
	})
}

// Connections that go silent cost no lease if new connections work, and the TTL is at least 25 round trips.
//
// A renewal is repeated while the one before is still waiting for its response.
func TestALeaseSurvivesConnectionsThatGoSilent(t *testing.T) {
	atEachLatency(t, 3, func(c *cluster, _ *connLog, _ time.Duration) {
		leases := lease.New(c.nodes[0])
		lease.New(c.nodes[1])
		lease.New(c.nodes[2])
		err := leases.Hold(c.Context(), "leader", 2*time.Second, func(ctx context.Context, _ int64) error {
			for range 3 {
				c.burst(c.nodes[0], "n1", 8)
				c.burst(c.nodes[0], "n2", 8)
				c.Silence(nektontest.Link{})
				time.Sleep(5 * time.Second)
			}
			return context.Cause(ctx)
		})
		if err != nil {
			c.Error(err)
		}
	})
}

// Requests to a slow handler time out all the time, between bursts that need many connections.
func TestShortDeadlinesOnASlowHandlerDoNotEmptyThePool(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, dials *connLog, _ time.Duration) {
		rounds := func(count int) (opened int) {
			for range count {
				for range 3 {
					if err := askWithin(50*time.Millisecond, c.nodes[0], "n1", "slow", nil); !errors.Is(err, context.DeadlineExceeded) {
						c.Error(err)
					}
				}
				c.burst(c.nodes[0], "n1", 10)
			}
			all, _ := dials.requestConns()
			return len(all)
		}
		if warm, later := rounds(5), rounds(30); warm > 30 || later > warm+3 {
			c.Errorf("%d connections were opened in 5 rounds, and %d in 35", warm, later)
		}
	})
}

// A deadline leaves time for a request, but not for a ping before it. One timeout must not cause the next.
func TestTightDeadlinesAreMetAgainAfterASlowResponse(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, _ *connLog, roundTrip time.Duration) {
		c.burst(c.nodes[0], "n1", 20)
		tight := roundTrip*5/4 + 6*time.Millisecond
		for range 3 {
			_ = askWithin(tight, c.nodes[0], "n1", "slow", nil)
			failed := 0
			for range 20 {
				if askWithin(tight, c.nodes[0], "n1", "get", nil) != nil {
					failed++
				}
			}
			if failed > 2 {
				c.Errorf("%d of 20 requests have failed", failed)
			}
		}
	})
}

// No packet has ever passed between n1 and n2, so each knows the features of the other only through n0.
func TestRequestsShareAConnectionWithoutADirectAck(t *testing.T) {
	var dials connLog
	virtual(t, 1, nil, func(c *cluster) {
		c.Cut(nektontest.Link{From: "n1", To: "n2", Only: nektontest.UDP})
		c.Delay(nektontest.Link{}, 10*time.Millisecond, 10*time.Millisecond)
		asker := c.start(dials.on("n1"))
		c.start(nil).Handle("echo", echo)
		time.Sleep(5 * time.Second)
		c.echoes(asker, "n2", nil)
		for range 100 {
			if err := askWithin(21*time.Millisecond, asker, "n2", "echo", nil); err != nil {
				c.Fatal(err)
			}
			time.Sleep(300 * time.Millisecond)
		}
		if all, _ := dials.requestConns(); len(all) != 1 {
			c.Errorf("%d connections were opened", len(all))
		}
	})
}

// Callers warn of a member that responds over UDP once their dials have failed for 5 s. A crash or a partition causes no such warning.
func TestCallersLogAMemberThatAcceptsNoTCP(t *testing.T) {
	inbound := nektontest.Link{To: "n1", OneWay: true, Only: nektontest.TCP}
	refuse := func(c *cluster) func() { return c.Break(inbound, network.Fault{Refuse: true}) }
	for name, test := range map[string]struct {
		fault func(*cluster)
		want  int
	}{
		"its firewall drops":   {func(c *cluster) { c.Firewall(inbound) }, 1},
		"its firewall rejects": {func(c *cluster) { refuse(c) }, 1},
		"its proxy restarts now and then": {func(c *cluster) {
			for i := range time.Duration(5) {
				time.AfterFunc(i*10*time.Second, func() { time.AfterFunc(3*time.Second, refuse(c)) })
			}
		}, 0},
		"the link is cut":  {func(c *cluster) { c.Cut(nektontest.Link{From: "n0", To: "n1"}) }, 0},
		"a partition ends": {func(c *cluster) { c.Split([]string{"n1"}); time.AfterFunc(15*time.Second, c.Heal) }, 0},
		"it has crashed":   {func(c *cluster) { c.nodes[1].Kill() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, nil, func(c *cluster) {
				c.nodes[1].Handle("get", answerAtOnce)
				time.Sleep(2 * time.Second)
				test.fault(c)
				for range 500 {
					_ = askWithin(100*time.Millisecond, c.nodes[0], "n1", "get", nil)
					time.Sleep(100 * time.Millisecond)
				}
				if got := c.log.Count("accepts no TCP connections"); got != test.want {
					c.Errorf("%d warnings, want %d", got, test.want)
				}
			})
		})
	}
}

// A lateContext delays whoever reads its deadline after that has passed, as a busy scheduler might.
type lateContext struct{ context.Context }

func (c lateContext) Deadline() (time.Time, bool) {
	if c.Err() != nil {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Context.Deadline()
}

func TestADeadlineEndsOnlyItsOwnRequest(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.nodes[1].Handle("get", answerAtOnce)
		c.nodes[1].Handle("slow", answerAfter(100*time.Millisecond))
		for range 20 {
			c.answersAtOnce(c.nodes[0], "n1", "get")
			c.Pause("n0") // the write ends after the deadline
			time.AfterFunc(10*time.Millisecond, func() { c.Pause() })
			ctx, cancel := context.WithTimeout(c.Context(), 5*time.Millisecond)
			_, _ = c.nodes[0].Ask(lateContext{ctx}, "n1", "get", nil)
			cancel()
			time.Sleep(10 * time.Millisecond)
			if _, err := c.nodes[0].Ask(c.Context(), "n1", "slow", nil); err != nil {
				c.Fatal(err)
			}
		}
	})
}

// Requests are canceled in every state: waiting for a slot, just given one, dialing, and waiting for the response.
func TestCapacityIsBackAfterCancellations(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
		c.nodes[1].HandleConcurrently("get", 1000, answerAfter(time.Second))
		var group sync.WaitGroup
		for _, after := range []time.Duration{0, time.Millisecond, 3 * time.Millisecond, 100 * time.Millisecond} {
			ctx, cancel := context.WithCancel(c.Context())
			for range 300 {
				group.Go(func() { _, _ = c.nodes[0].Ask(ctx, "n1", "get", nil) })
			}
			time.Sleep(after)
			cancel()
			group.Wait()
		}
		time.Sleep(2 * time.Second)
		for range 128 {
			group.Go(func() {
				if err := askWithin(1100*time.Millisecond, c.nodes[0], "n1", "get", nil); err != nil {
					c.Error(err)
				}
			})
		}
		group.Wait()
	})
}

// A scarceHost has a limited number of file descriptors for connections.
type scarceHost struct {
	nekton.Network
	free atomic.Int64
}

func (h *scarceHost) open() bool {
	if h.free.Add(-1) < 0 {
		h.free.Add(1)
		return false
	}
	return true
}

func (h *scarceHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if !h.open() {
		return nil, syscall.EMFILE
	}
	conn, err := h.Network.Dial(ctx, network, address)
	if err != nil {
		h.free.Add(1)
		return nil, err
	}
	return &scarceConn{Conn: conn, host: h}, nil
}

func (h *scarceHost) Listen(network, address string) (net.Listener, error) {
	l, err := h.Network.Listen(network, address)
	return &scarceListener{Listener: l, host: h}, err
}

type scarceListener struct {
	net.Listener
	host    *scarceHost
	backlog net.Conn
}

func (l *scarceListener) Accept() (_ net.Conn, err error) {
	if l.backlog == nil {
		if l.backlog, err = l.Listener.Accept(); err != nil {
			return nil, err
		}
	}
	if !l.host.open() {
		return nil, syscall.EMFILE
	}
	conn := &scarceConn{Conn: l.backlog, host: l.host}
	l.backlog = nil
	return conn, nil
}

type scarceConn struct {
	net.Conn
	host *scarceHost
	once sync.Once
}

func (c *scarceConn) Close() error {
	c.once.Do(func() { c.host.free.Add(1) })
	return c.Conn.Close()
}

// n0 has descriptors for the requests in flight, but not for the idle connections of three members.
func TestIdleConnectionsGiveWayWhenDescriptorsRunOut(t *testing.T) {
	for name, inbound := range map[string][]bool{
		"inbound": {true, true, true}, "outbound": {false, false, false}, "both": {true, false, true}, "both, reversed": {false, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			var host scarceHost
			host.free.Store(40)
			change := func(c *nekton.Config) {
				c.Keys = [][]byte{[]byte("\x01 the first key.")}
				c.Handlers = map[string]nekton.Handler{"get": {Func: answerAfter(5 * time.Millisecond), Concurrency: 20}}
				if c.Name == "n0" {
					host.Network, c.Network = c.Network, &host
				}
			}
			virtual(t, 4, change, func(c *cluster) {
				c.Delay(nektontest.Link{}, 10*time.Millisecond, 10*time.Millisecond)
				time.Sleep(2 * time.Second)
				for range 2 {
					for i, n := range c.nodes[1:] {
						if inbound[i] {
							c.burst(n, "n0", 20)
						} else {
							c.burst(c.nodes[0], n.Name(), 20)
						}
					}
				}
				time.Sleep(15 * time.Second)
				before := host.free.Load()
				if c.burst(c.nodes[0], "n1", 5); host.free.Load() > before-5 {
					c.Errorf("after the shortage, 5 concurrent requests leave %d idle connections", before-host.free.Load())
				}
			})
		})
	}
}
