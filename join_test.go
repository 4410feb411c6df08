//go:build go1.25

package nekton_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
)

// names is a network whose host names are looked up by a function.
type names struct {
	nekton.Network
	look func(ctx context.Context, name string) ([]netip.Addr, error)
}

func (n names) LookupNetIP(ctx context.Context, _, name string) ([]netip.Addr, error) {
	return n.look(ctx, name)
}

// One name that is not answered for minutes, or has an address outside of Config.Networks, keeps no node alone.
func TestABadNameKeepsNobodyAlone(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		seed, _ := c.nodes[0].Member("n0")
		for _, join := range [][]string{{"unanswered", "seed"}, {"both"}} {
			n := c.start(func(config *nekton.Config) {
				config.Join, config.Networks = join, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
				config.Network = names{config.Network, func(ctx context.Context, name string) ([]netip.Addr, error) {
					switch name {
					case "unanswered":
						<-ctx.Done()
						return nil, ctx.Err()
					case "both":
						return []netip.Addr{netip.MustParseAddr("2001:db8::1"), seed.Addr.Addr()}, nil
					}
					return []netip.Addr{seed.Addr.Addr()}, ctx.Err()
				}}
			})
			ctx, cancel := context.WithTimeout(c.Context(), 15*time.Second)
			if err := n.WaitJoined(ctx); err != nil {
				c.Errorf("Join %v: %v", join, err)
			}
			cancel()
		}
	})
}

// The first name server is silent, so that each look-up takes 20 seconds. That only delays a join, also of a node that
// advertises a name.
func TestASilentNameServerOnlyDelaysAJoin(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		seed, _ := c.nodes[0].Member("n0")
		n := c.start(func(config *nekton.Config) {
			config.Join, config.Advertise = []string{"seed"}, "itself"
			config.Network = names{config.Network, func(ctx context.Context, name string) ([]netip.Addr, error) {
				select {
				case <-ctx.Done():
					return nil, &net.DNSError{Err: "i/o timeout", Name: name, IsTimeout: true}
				case <-time.After(20 * time.Second):
					return []netip.Addr{map[string]netip.Addr{"seed": seed.Addr.Addr(), "itself": seed.Addr.Addr().Next()}[name]}, nil
				}
			}}
		})
		took := c.until(time.Minute, "it has joined", func() bool { return c.all(2) })
		if err := n.WaitJoined(c.Context()); err != nil || took > 23*time.Second {
			c.Errorf("it took %v: %v", took, err)
		}
	})
}

// service is a network with one address for all nodes. Who dials it often reaches itself.
type service struct {
	nekton.Network
	dialled *atomic.Int32
}

func (s service) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address == "10.9.9.9:7946" {
		address = "n1:7946"
		if s.dialled.Add(1)%10 == 0 {
			address = "n0:7946"
		}
	}
	return s.Network.Dial(ctx, network, address)
}

func TestANodeThatReachesItselfFirstGoesOn(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		c.start(func(config *nekton.Config) {
			config.Join, config.Network = []string{"10.9.9.9"}, service{config.Network, new(atomic.Int32)}
		})
		c.until(time.Minute, "it has found the other", func() bool { return c.all(2) })
	})
}

// Start returns, even if nothing answers where the node looks for its own address.
func TestStartWaitsForNobody(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		c.Split([]string{"n0"})
		began := time.Now()
		n, err := nekton.Start(nekton.Config{Name: "x", Advertise: "n0", Network: withoutUDP{c.Host("x")}})
		if err == nil {
			n.Kill()
		}
		if took := time.Since(began); err == nil || took > 10*time.Second {
			c.Errorf("Start returned %v after %v", err, took)
		}
	})
}

// A node that has joined knows all members, and what they publish, whichever side found the other.
func TestWaitJoinedWaitsForAllThatOthersKnow(t *testing.T) {
	with := func(c *nekton.Config) { c.Values = map[string]any{"name": c.Name} }
	virtual(t, 5, with, func(c *cluster) {
		for range 20 {
			for _, n := range []*nekton.Node{c.start(with), c.nodes[0]} {
				if err := n.WaitJoined(c.Context()); err != nil {
					c.Fatal(err)
				}
				if members := n.Members(); n != c.nodes[0] && len(members) != len(c.nodes) {
					c.Errorf("%s has joined and knows %d of %d members", n.Name(), len(members), len(c.nodes))
				}
				for _, m := range n.Members() {
					if name, err := nekton.Get[string](m, "name"); name != m.Name {
						c.Errorf("%s has joined and reads %q, %v from %s", n.Name(), name, err, m.Name)
					}
				}
			}
		}
		found := c.start(func(c *nekton.Config) { c.Join = []string{"nobody"} })
		c.start(func(c *nekton.Config) { c.Join = []string{found.Name()} })
		if err := found.WaitJoined(c.Context()); err != nil || len(found.Members()) != 2 {
			c.Errorf("who was found by another one knows %v, %v", found.Members(), err)
		}
	})
}

func TestWaitJoinedSaysWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t}
		wait := func(n *nekton.Node) error {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			return n.WaitJoined(ctx)
		}
		first := c.start(nil) // its only seed is itself, so it waits for nobody
		if err := wait(first); err != nil {
			t.Error(err)
		}
		for about, change := range map[string]func(*nekton.Config){
			"other cluster": func(c *nekton.Config) { c.Cluster = "another" },
			"no such host":  func(c *nekton.Config) { c.Join = []string{"nobody"} },
			"refused":       func(c *nekton.Config) { c.Join = []string{"n0:1"} },
			"key":           func(c *nekton.Config) { c.Keys = [][]byte{make([]byte, 16)} },
		} {
			n := c.start(change)
			err := wait(n)
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(fmt.Sprint(err), about) {
				t.Errorf("%s: %v", about, err)
			}
			if errors.Is(err, nekton.ErrRefused) != (about == "other cluster" || about == "key") {
				t.Errorf("%s: is ErrRefused: %v", about, err)
			}
			if about == "other cluster" && first.Stats().Refused["another cluster"] == 0 {
				t.Errorf("%s: the seed has refused %v", about, first.Stats().Refused)
			}
			told := c.log.count("cannot reach any other member")
			time.Sleep(time.Minute)
			if got := c.log.count("cannot reach any other member") - told; got != 1 {
				t.Errorf("%s: the log says %d times that the node is alone", about, got)
			}
			n.Kill()
		}
		first.Kill()
	})
}

// A seed may start last, and its host name may be unknown until then.
func TestNodesFindASeedThatStartsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t}
		seeds := []string{"late"}
		for range 3 {
			c.start(func(c *nekton.Config) { c.Join = seeds })
		}
		seeds[0] = "nowhere" // the program uses its list for something else
		time.Sleep(7 * time.Second)
		host := c.Host("late")
		c.start(func(config *nekton.Config) { config.Network = host })
		c.until(2*time.Second, "all know each other", func() bool { return c.all(4) })
		for _, n := range c.nodes {
			n.Kill()
		}
	})
}

// An error has that of the context and its cause, and it is a cancelled one for programs that look for that.
func TestErrorsWrapThatOfTheContext(t *testing.T) {
	virtual(t, 2, func(c *nekton.Config) { c.Voters = []string{"n0"} }, func(c *cluster) {
		n, why := c.nodes[1], errors.New("the program ends")
		alone := c.start(func(c *nekton.Config) { c.Join = []string{"nobody"} })
		ctx, cancel := context.WithCancelCause(c.Context())
		cancel(why)
		c.Split([]string{"n0"}) // or it might answer all the same
		_, asked := n.Ask(ctx, "n0", "topic", nil)
		_, pinged := n.Ping(ctx, "n0", "")
		for what, err := range map[string]error{
			"Ask": asked, "Ping": pinged, "ChangeVoters": n.ChangeVoters(ctx, "n1"), "WaitJoined": alone.WaitJoined(ctx),
		} {
			if !errors.Is(err, context.Canceled) || !errors.Is(err, why) {
				c.Errorf("%s: %v", what, err)
			}
		}
	})
}

// WaitJoined ends when the node is closed.
func TestCloseEndsWaitJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t}
		n := c.start(func(c *nekton.Config) { c.Join = []string{"nobody"} })
		waited := make(chan error, 1)
		go func() { waited <- n.WaitJoined(t.Context()) }()
		time.Sleep(time.Second)
		_ = n.Close()
		select {
		case err := <-waited:
			if !errors.Is(err, net.ErrClosed) {
				t.Errorf("it says %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("it still waits")
		}
	})
}

// away is a network on which streams begin at another address of the host, as they do if they lead to it. Only 127.0.0.1 is there.
type away struct{ nekton.Network }

type awayConn struct{ net.Conn }

type hereConn struct{ net.PacketConn }

func (awayConn) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 9, 0, 1), Port: 7946} }

func (a away) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if !strings.HasPrefix(addr, "127.0.0.1:") {
		return nil, errors.New("nobody is there")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	return awayConn{conn}, err
}

func (away) Listen(network, addr string) (net.Listener, error) { return net.Listen(network, addr) }

func (away) ListenPacket(network, addr string) (net.PacketConn, error) {
	conn, err := net.ListenPacket(network, addr)
	return hereConn{conn}, err
}

func (c hereConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if !strings.HasPrefix(to.String(), "127.0.0.1:") {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// A node that listens on one address lives there, from wherever its own streams come.
func TestANodeStaysWhereItListens(t *testing.T) {
	var nodes []*nekton.Node
	for i := range 2 {
		c := nekton.Config{Name: fmt.Sprint("n", i), Listen: "127.0.0.1:0", Network: away{}}
		if i > 0 {
			self, _ := nodes[0].Member("n0")
			c.Join = []string{self.Addr.String()}
		}
		n, err := nekton.Start(c)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		nodes = append(nodes, n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if err := nodes[1].WaitJoined(ctx); err != nil {
		t.Error(err)
	}
	if self, _ := nodes[1].Member("n1"); !self.Addr.Addr().IsLoopback() {
		t.Errorf("it listens on 127.0.0.1, and says that it is at %v", self.Addr)
	}
}
