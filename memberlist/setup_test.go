package memberlist

import (
	"errors"
	"math"
	"net"
	"net/netip"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport"
)

func TestTheDelegateMayBeSetUntilTheFirstJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, pa, pb := newLAN(t), newProgram("a"), newProgram("b")
		a, b := l.start("a", 0, nil), l.start("b", 1, nil)
		time.Sleep(time.Minute)
		pa.attach(a.config)
		pb.attach(b.config)
		join(t, b, a)
		time.Sleep(10 * time.Second)
		pa.queue.QueueBroadcast(message("from a"))
		pb.queue.QueueBroadcast(message("from b"))
		time.Sleep(time.Second)
		for peer, p := range map[string]*program{"b": pa, "a": pb} {
			for _, want := range []string{peer + " joined with ", "state of " + peer + ", join true", "message from " + peer} {
				if !p.has(want) {
					t.Errorf("%q is missing", want)
				}
			}
		}
	})
}

// A doorman rejects the node c, and counts the calls of SelectNodes.
type doorman struct{ selections atomic.Int32 }

func (*doorman) NotifyAlive(n *Node) error {
	if n.Name == "c" {
		return errors.New("unwelcome")
	}
	return nil
}

func (d *doorman) SelectNodes(all []*NodeState) ([]*NodeState, *NodeState) {
	d.selections.Add(1)
	return all, nil
}

func TestFiltersMayBeSetUntilTheFirstJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, d := newLAN(t), new(doorman)
		a := l.start("a", 0, nil)
		time.Sleep(time.Minute)
		a.config.Alive = d
		a.config.NodeSelection = d
		join(t, a, l.start("b", 1, nil), l.start("c", 2, nil))
		time.Sleep(time.Second)
		if a.NumMembers() != 2 || d.selections.Load() == 0 {
			t.Errorf("the members are %v, after %d calls of SelectNodes", a.Members(), d.selections.Load())
		}
	})
}

func TestANilQueueHasNoBroadcasts(t *testing.T) {
	var q *TransmitLimitedQueue
	if q.GetBroadcasts(3, 1400) != nil || q.NumQueued() != 0 {
		t.Error("it has some")
	}
}

func TestANodeThatStartsBeforeItsNetworkDoesNotConflictWithItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, p, c := newLAN(t), newProgram("x"), DefaultLANConfig()
		c.Name = "a"
		c.LogOutput = l
		p.attach(c)
		m, err := create(c, func(*Config) (transport.Transport, netip.AddrPort, error) {
			socket, err := l.Listen(hostAddr(0))
			return socket, netip.MustParseAddrPort("127.0.0.1:7946"), err
		})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		if _, err := m.Join([]string{hostAddr(0)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if p.has("conflict of a with a") || !p.has("a has x") || m.LocalNode().Address() != hostAddr(0) {
			t.Errorf("the node is at %s, and its delegate has heard %q", m.LocalNode().Address(), p.heard)
		}

		_, _ = l.start("a", 1, nil).Join([]string{hostAddr(0)})
		eventually(t, "a real conflict is reported", func() bool { return p.has("conflict of a with a") })
	})
}

func TestANodeListensOnlyWhereBindAddrSays(t *testing.T) {
	for want, texts := range map[string][]string{
		"":          {"", "0.0.0.0", "<nil>", ":7946", "0.0.0.0:7946", "<nil>:7946", "::ffff:0.0.0.0"},
		"::":        {"::", "[::]", "[::]:7946"},
		"10.1.0.1":  {"10.1.0.1", "10.1.0.1:80", " 10.1.0.1:80\n", "[10.1.0.1]"},
		"fd01::1":   {"fd01::1", "[fd01::1]", " [fd01::1]:80"},
		"localhost": {"localhost", "localhost:80"},
	} {
		for _, text := range texts {
			if got := bindHost(text); got != want {
				t.Errorf("%q binds %q, want %q", text, got, want)
			}
		}
	}
}

func TestBindPortWinsAndAWildcardIsNotAdvertised(t *testing.T) {
	for _, wildcard := range []string{"0.0.0.0", "::"} {
		m := new(wire).start(t, "a", func(c *Config) {
			c.Transport = nil
			c.BindAddr = "127.0.0.1:1"
			c.BindPort = 0
			c.AdvertiseAddr = wildcard
		})
		if self := m.LocalNode(); !self.Addr.IsLoopback() || self.Port == 1 {
			t.Errorf("with %s, the node advertises %s", wildcard, self.Address())
		}
	}
}

func TestAnIPv4NetworkMayHaveALongMask(t *testing.T) {
	c := Config{CIDRsAllowed: []net.IPNet{{IP: net.IP{10, 1, 0, 0}, Mask: net.CIDRMask(120, 128)}}}
	if got := c.networks()[0].String(); got != "10.1.0.0/24" {
		t.Errorf("the network is %s", got)
	}
}

// A busy loop keeps virtual time from advancing, so the test would time out.
func TestNoNumberInTheConfigCausesAPanicOrABusyLoop(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		if !reflect.Zero(field.Type).CanInt() {
			continue
		}
		t.Run(field.Name, func(t *testing.T) {
			largest := int64(math.MaxInt64) >> (64 - field.Type.Bits())
			for _, value := range []int64{-largest - 1, -1, 0, 1, largest} {
				synctest.Test(t, func(t *testing.T) {
					l := newLAN(t)
					set := func(c *Config) {
						newProgram("x").attach(c)
						c.EnableCompression = false
						reflect.ValueOf(c).Elem().FieldByIndex(field.Index).SetInt(value)
					}
					a, b := l.start("a", 0, set), l.start("b", 1, set)
					_, _ = b.Join([]string{hostAddr(0)}) // some values leave no working cluster
					_ = b.UpdateNode(time.Second)
					_ = a.Shutdown()
					time.Sleep(2 * time.Second)
					_ = b.Leave(time.Second)
					if state := b.LocalNode().State; state != StateLeft {
						t.Errorf("with %d, the node ends in state %v", value, state)
					}
				})
			}
		})
	}
}
