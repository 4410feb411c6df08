package apitest

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A listener is a node that expects the broadcasts of topic "news" to be numbered in order, and takes a millisecond for each.
type listener struct {
	*nekton.Node
	handled, disordered atomic.Uint32
}

// gray runs a test on a network with round trips of 40 ms. faults is called before the members start.
func gray(t *testing.T, faults func(*nektontest.Network), test func(*testing.T, *nektontest.Cluster[*listener]), names ...string) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, func(config nekton.Config) (l *listener, err error) {
			l = new(listener)
			config.Join, config.Logger = names, slog.New(slog.DiscardHandler)
			config.Handlers = map[string]nekton.Handler{"news": {Func: func(m nekton.Message) ([]byte, error) {
				time.Sleep(time.Millisecond)
				if binary.BigEndian.Uint32(m.Body) != l.handled.Add(1)-1 {
					l.disordered.Add(1)
				}
				return nil, nil
			}}}
			l.Node, err = nekton.Start(config)
			return l, err
		})
		c.Delay(nektontest.Link{}, 20*time.Millisecond, 20*time.Millisecond)
		faults(&c.Network)
		for _, name := range names {
			c.Start(name)
		}
		time.Sleep(10 * time.Second)
		test(t, c)
	})
}

// sendNumbers broadcasts the numbers from first up to but excluding end.
func (l *listener) sendNumbers(t *testing.T, first, end uint32, size int, pause time.Duration) {
	t.Helper()
	for i := first; i < end; i++ {
		body := make([]byte, size)
		binary.BigEndian.PutUint32(body, i)
		if err := l.Broadcast("news", body); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pause)
	}
}

func (l *listener) expect(t *testing.T, count uint32) {
	t.Helper()
	if got, lost := l.handled.Load(), l.Stats().MessagesLost; got != count || lost > 0 || l.disordered.Load() > 0 {
		t.Errorf("%s has handled %d of %d broadcasts, %d out of order, and lost %d", l.Name(), got, count, l.disordered.Load(), lost)
	}
}

func TestBroadcastsSurviveGrayFailures(t *testing.T) {
	type link = nektontest.Link
	for name, fault := range map[string]func(*nektontest.Network){
		"no link to the sender":  func(n *nektontest.Network) { n.Cut(link{From: "a", To: "c"}) },
		"a one-way link":         func(n *nektontest.Network) { n.Cut(link{From: "c", To: "a", OneWay: true}) },
		"no UDP":                 func(n *nektontest.Network) { n.Cut(link{Only: nektontest.UDP}) },
		"no UDP at the sender":   func(n *nektontest.Network) { n.Cut(link{To: "a", Only: nektontest.UDP}) },
		"no UDP to the receiver": func(n *nektontest.Network) { n.Cut(link{To: "c", OneWay: true, Only: nektontest.UDP}) },
		"an MTU black hole":      func(n *nektontest.Network) { n.LimitMTU(link{To: "c", Only: nektontest.UDP}, 600) },
	} {
		t.Run(name, func(t *testing.T) {
			gray(t, fault, func(t *testing.T, c *nektontest.Cluster[*listener]) {
				a, b, receiver := c.Running()["a"], c.Running()["b"], c.Running()["c"]
				a.sendNumbers(t, 0, 300, 700, 10*time.Millisecond)
				time.Sleep(5 * time.Second)
				receiver.expect(t, 300)
				a.sendNumbers(t, 300, 310, 700, 0)
				if err := c.Stop("a"); err != nil {
					t.Error(err)
				}
				time.Sleep(5 * time.Second)
				b.expect(t, 310)
				receiver.expect(t, 310)
			}, "a", "b", "c")
		})
	}
}

// The receiver has a link to one member only, and needs TCP for the repair. Its pings to the others hang until they time out.
func TestUnreachableMembersDoNotHoldUpRepairOverTCP(t *testing.T) {
	testkit.SkipIfShort(t)
	far := []string{"a", "b", "c", "d", "e", "f", "g"}
	gray(t, func(n *nektontest.Network) {
		n.LimitMTU(nektontest.Link{To: "receiver", Only: nektontest.UDP}, 600)
		for _, name := range far {
			n.AddAddress(name)
		}
	}, func(t *testing.T, c *nektontest.Cluster[*listener]) {
		for _, name := range far {
			c.Cut(nektontest.Link{From: "receiver", To: name})
		}
		const perSecond, catchUp = 10, 8
		for second := range uint32(40) {
			c.Running()["a"].sendNumbers(t, second*perSecond, (second+1)*perSecond, 700, time.Second/perSecond)
			if got := c.Running()["receiver"].handled.Load(); got+catchUp*perSecond < second*perSecond {
				t.Fatalf("after %d s, the receiver has only %d broadcasts", second+1, got)
			}
		}
	}, append(far, "relay", "receiver")...)
}

func TestAHandlerThatKeepsUpLosesNoBroadcast(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, send := range map[string]func(*testing.T, *nektontest.Cluster[*listener]){
		"a burst": func(t *testing.T, c *nektontest.Cluster[*listener]) { c.Running()["a"].sendNumbers(t, 0, 4000, 4, 0) },
		"a burst of a restarted sender": func(t *testing.T, c *nektontest.Cluster[*listener]) {
			c.Crash("a")
			a := c.Start("a")
			if err := a.WaitJoined(t.Context()); err != nil {
				t.Fatal(err)
			}
			a.sendNumbers(t, 0, 4000, 4, 0)
		},
		"a repair": func(t *testing.T, c *nektontest.Cluster[*listener]) {
			defer c.Cut(nektontest.Link{To: "c"})()
			c.Running()["a"].sendNumbers(t, 0, 4000, 4, 2500*time.Microsecond)
		},
		"a repair beside a stalled topic": func(t *testing.T, c *nektontest.Cluster[*listener]) {
			c.Running()["c"].Handle("stalled", func(nekton.Message) ([]byte, error) { <-t.Context().Done(); return nil, nil })
			defer c.Cut(nektontest.Link{To: "c"})()
			for i := range uint32(4000) {
				if err := c.Running()["a"].Broadcast("stalled", nil); err != nil {
					t.Fatal(err)
				}
				c.Running()["a"].sendNumbers(t, i, i+1, 4, 2500*time.Microsecond)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			gray(t, func(*nektontest.Network) {}, func(t *testing.T, c *nektontest.Cluster[*listener]) {
				send(t, c)
				time.Sleep(20 * time.Second)
				c.Running()["c"].expect(t, 4000)
			}, "a", "b", "c")
		})
	}
}

// One broken link neither lowers the capacity for broadcasts nor suppresses lease hints, if another member reaches both ends.
//
// The two members have never had a link, and the relays forward a second address with each ack.
func TestOneBrokenLinkCostsNoFeature(t *testing.T) {
	testkit.SkipIfShort(t)
	gray(t, func(n *nektontest.Network) {
		n.Cut(nektontest.Link{From: "a", To: "d"})
		n.AddAddress("a")
		n.AddAddress("d")
	}, func(t *testing.T, c *nektontest.Cluster[*listener]) {
		a := c.Running()["a"]
		defer a.AnnounceLease("leader", 1)(nil)
		for second := range uint32(10) { // 500 kB a second
			a.sendNumbers(t, second*500, (second+1)*500, 1000, 2*time.Millisecond)
			for name, l := range c.Running() {
				if hint, _ := l.LeaseHint("leader"); hint.Holder != "a" {
					t.Fatalf("after %d s, the holder at %s is %q", second+1, name, hint.Holder)
				}
			}
		}
		time.Sleep(2 * time.Second)
		c.Running()["d"].expect(t, 5000)
	}, "a", "b", "c", "d")
}

func TestARequestThatWaitsForARestartEndsWithItsOwnNode(t *testing.T) {
	gray(t, func(*nektontest.Network) {}, func(t *testing.T, c *nektontest.Cluster[*listener]) {
		a, result := c.Running()["a"], make(chan error, 1)
		c.Crash("b")
		time.Sleep(time.Second)
		go func() { _, err := a.Ask(t.Context(), "b", "news", nil); result <- err }()
		synctest.Wait()
		killed := time.Now()
		a.Kill()
		if err := <-result; !errors.Is(err, net.ErrClosed) || time.Since(killed) > 0 {
			t.Errorf("after %v, the error is %v", time.Since(killed), err)
		}
	}, "a", "b", "c")
}

func TestBroadcastsBehindAnMTUBlackHoleInBothProtocols(t *testing.T) {
	for lasts, mayLose := range map[time.Duration]uint64{10 * time.Second: 0, 2 * time.Minute: 2} {
		virtual(t, 3, nil, func(c *cluster) {
			sender, receiver := c.nodes[0], c.nodes[2]
			var handled atomic.Uint64
			receiver.Handle("news", func(nekton.Message) ([]byte, error) { handled.Add(1); return nil, nil })
			send := func(size int, wait time.Duration) {
				if err := sender.Broadcast("news", make([]byte, size)); err != nil {
					c.Fatal(err)
				}
				time.Sleep(wait)
			}
			c.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
			heal := c.LimitMTU(nektontest.Link{To: "n2"}, 600)
			send(10, 3*time.Second)
			send(1000, time.Second)
			send(10, 3*time.Second)
			if handled.Load() != 1 {
				c.Errorf("%d broadcasts are handled, want only the one before the large one", handled.Load())
			}
			time.Sleep(lasts)
			heal()
			send(10, time.Minute)
			if lost := receiver.Stats().MessagesLost; lost > mayLose || handled.Load()+lost != 4 {
				c.Errorf("after %v, %d of 4 broadcasts are handled, and %d counted", lasts, handled.Load(), lost)
			}
		})
	}
}
