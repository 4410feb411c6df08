package apitest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/transport/network"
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
func TestWaitJoinedWaitsForThePeersFullState(t *testing.T) {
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
			told := c.log.Count("cannot reach any other member")
			time.Sleep(time.Minute)
			if got := c.log.Count("cannot reach any other member") - told; got != 1 {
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

// brittle is a network whose first connection breaks after the node has read a given number of bytes. If once is set, it opens no
// other connection, and those that it accepts break after its first reply.
type brittle struct {
	nekton.Network
	bytes  int
	once   bool
	dialed atomic.Bool
	broke  atomic.Bool
}

func (b *brittle) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	first := !b.dialed.Swap(true)
	if !first && b.once {
		return nil, io.ErrClosedPipe
	}
	conn, err := b.Network.Dial(ctx, network, address)
	if first && err == nil {
		conn = &brittleConn{conn, b}
	}
	return conn, err
}

func (b *brittle) Listen(network, address string) (net.Listener, error) {
	l, err := b.Network.Listen(network, address)
	if b.once {
		l = hangsUp{l}
	}
	return l, err
}

type hangsUp struct{ net.Listener }

func (l hangsUp) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return oneReply{conn}, err
}

type oneReply struct{ net.Conn }

func (c oneReply) Write(b []byte) (int, error) {
	defer c.Close()
	return c.Conn.Write(b)
}

type brittleConn struct {
	net.Conn
	network *brittle
}

func (c *brittleConn) Read(b []byte) (int, error) {
	if c.network.bytes == 0 {
		c.network.broke.Store(true)
		return 0, io.EOF
	}
	n, err := c.Conn.Read(b[:min(len(b), c.network.bytes)])
	c.network.bytes -= n
	return n, err
}

func (c *cluster) waitJoined(n *nekton.Node, limit time.Duration) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), limit)
	defer cancel()
	if err := n.WaitJoined(ctx); err != nil {
		c.Fatalf("%s lists %v: %v", n, n.Members(), err)
	}
	ready := httptest.NewRecorder()
	if status.Handler(n).ServeHTTP(ready, httptest.NewRequest("GET", "/ready", nil)); ready.Code != http.StatusOK {
		c.Fatalf("/ready of %s: %d %s", n, ready.Code, ready.Body)
	}
}

func TestWaitJoinedReturnsWhereverTheFirstConnectionBreaks(t *testing.T) {
	publish := func(config *nekton.Config) { config.Values = map[string]any{"role": "web"} }
	for _, size := range []int{1, 2} {
		for bytes, broke := 0, true; broke; bytes += 13 {
			virtual(t, size, publish, func(c *cluster) {
				time.Sleep(3 * time.Second) // gossip has nothing more to say
				network := &brittle{bytes: bytes}
				n := c.start(func(config *nekton.Config) {
					network.Network, config.Network, config.Join = config.Network, network, []string{"10.0.0.1"}
				})
				c.waitJoined(n, 5*time.Second)
				for _, other := range c.nodes[:size] {
					if role := read[string](n, other, "role"); role != "web" {
						c.Errorf("after a break at byte %d, WaitJoined returned before the value of %s was known", bytes, other)
					}
				}
				broke = network.broke.Load()
			})
		}
	}
}

// No push-pull completes. The two meet through a ping over TCP, and probes show that they have the same membership list.
func TestWaitJoinedNeedsNoSecondConnectionIfTheListsAgree(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		c.waitJoined(c.start(func(config *nekton.Config) {
			config.Network, config.Join = &brittle{Network: config.Network, once: true}, []string{"10.0.0.1"}
		}), 5*time.Second)
	})
}

func TestWaitJoinedReturnsWhenNodesStartTogether(t *testing.T) {
	for range 40 {
		virtual(t, 0, nil, func(c *cluster) {
			for i := range 5 {
				if err := c.start(nil).Set("id", fmt.Sprint(i)); err != nil {
					c.Fatal(err)
				}
			}
			for _, n := range c.nodes {
				c.waitJoined(n, 5*time.Second)
			}
		})
	}
}

func TestANodeThatIsIsolatedLaterHasStillJoined(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		time.Sleep(time.Second)
		c.Split([]string{"n0"})
		c.until(time.Minute, "each is alone", func() bool { return c.all(1) })
		c.waitJoined(c.nodes[1], time.Second)
	})
}

func TestWaitJoinedBlamesASlowLinkAndNotAdvertise(t *testing.T) {
	virtual(t, 1, func(config *nekton.Config) { config.Values = map[string]any{"large": make([]byte, 50_000)} }, func(c *cluster) {
		c.Break(nektontest.Link{}, network.Fault{Rate: 10_000})
		n := c.start(nil)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if err := n.WaitJoined(ctx); err == nil || !strings.Contains(err.Error(), "the link may be slow") {
			c.Error(err)
		}
		c.waitJoined(n, 2*time.Second)
	})
}

// A neighborhood has several clusters with the default Config on one network.
type neighborhood struct {
	t       *testing.T
	network nektontest.Network
	log     testkit.Log
}

func (s *neighborhood) start(name, host string, seeds ...string) *nekton.Node {
	s.t.Helper()
	time.Sleep(time.Millisecond) // instance IDs are made from the clock
	n, err := nekton.Start(nekton.Config{
		Name: name, Join: seeds, Network: s.network.Host(host), Logger: slog.New(slog.NewTextHandler(&s.log, nil)),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(n.Kill)
	return n
}

// expectCluster fails unless the nodes run, and each lists exactly these nodes.
func (s *neighborhood) expectCluster(nodes ...*nekton.Node) {
	s.t.Helper()
	var want []string
	for _, n := range nodes {
		self, _ := n.Member(n.Name())
		want = append(want, fmt.Sprint(self.Name, "@", self.Addr))
	}
	slices.Sort(want)
	for _, n := range nodes {
		var got []string
		for _, m := range n.Members() {
			got = append(got, fmt.Sprint(m.Name, "@", m.Addr))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			s.t.Errorf("%s lists %v, want %v", n.Name(), got, want)
		}
	}
}

func TestClustersDoNotMergeThroughAReusedAddress(t *testing.T) {
	for _, c := range []struct {
		name     string
		heir     string        // the name of the process of y that gets the address of app-2 of x
		pause    time.Duration // until it does
		powerOff bool          // x sees no connection end, and goes on sending to app-2
		survivor bool          // x has one member left
		seed     bool          // the address is a seed of x
	}{
		{name: "another name, at once", heir: "app-3"},
		{name: "the same name, at once", heir: "app-2"},
		{name: "another name, later", heir: "app-3", pause: 70 * time.Second},
		{name: "the same name, later", heir: "app-2", pause: 70 * time.Second},
		{name: "another name, while the member is listed", heir: "app-3", powerOff: true},
		{name: "the same name, while the member is listed", heir: "app-2", powerOff: true},
		{name: "a sole survivor", heir: "app-2", survivor: true},
		{name: "a seed that DNS still returns", heir: "app-3", seed: true, pause: time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &neighborhood{t: t}
				seeds := []string{"x0"}
				if c.seed {
					seeds = append(seeds, "reused")
				}
				x := []*nekton.Node{s.start("app-0", "x0", seeds...)}
				if !c.survivor {
					x = append(x, s.start("app-1", "x1", seeds...))
				}
				y := []*nekton.Node{s.start("app-0", "y0"), s.start("app-1", "y1", "y0")}
				old := s.start("app-2", "reused", "x0")
				time.Sleep(5 * time.Second)
				if c.powerOff || c.seed { // the heir joins y before x can reach it
					s.network.Split([]string{"x0", "x1"})
				}
				old.Kill()
				time.Sleep(c.pause)
				y = append(y, s.start(c.heir, "reused", "y0"))
				time.Sleep(50 * time.Millisecond)
				s.network.Split()
				time.Sleep(40 * time.Second)
				s.expectCluster(x...)
				s.expectCluster(y...)
				if s.log.Count("process of another cluster") == 0 {
					t.Error("the log does not mention the foreign process")
				}
			})
		})
	}
}

// A request for a member that has just crashed reaches the foreign process, which says that it is not meant.
func TestAskDoesNotMergeClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &neighborhood{t: t}
		x, old, y := s.start("app-0", "x0"), s.start("app-1", "reused", "x0"), s.start("web-0", "y0")
		time.Sleep(5 * time.Second)
		old.Kill()
		heir := s.start("web-1", "reused", "y0")
		time.Sleep(time.Millisecond)
		if _, err := x.Ask(t.Context(), "app-1", "topic", nil); !errors.Is(err, nekton.ErrNoMember) {
			t.Error(err)
		}
		s.expectCluster(x)
		s.expectCluster(y, heir)
	})
}

// The foreign process responds only after the member has returned at another address, so no member is listed at the old one any more.
func TestAskDoesNotMergeClustersAfterTheMemberHasMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &neighborhood{t: t}
		x, old, y := s.start("app-0", "x0"), s.start("app-1", "reused", "x0"), s.start("web-0", "y0")
		time.Sleep(5 * time.Second)
		old.Kill()
		heir := s.start("web-1", "reused", "y0")
		time.Sleep(time.Millisecond)
		s.network.Pause("reused")
		asked := make(chan error)
		go func() { _, err := x.Ask(t.Context(), "app-1", "topic", nil); asked <- err }()
		time.Sleep(time.Millisecond)
		moved := s.start("app-1", "elsewhere", "x0")
		time.Sleep(10 * time.Millisecond)
		s.network.Pause()
		<-asked
		time.Sleep(5 * time.Second)
		s.expectCluster(x, moved)
		s.expectCluster(y, heir)
	})
}

func TestARestartedSeedRejoinsAlthoughANewcomerCameFirst(t *testing.T) {
	for _, down := range []time.Duration{0, 10 * time.Second} {
		for _, stop := range []func(*nekton.Node){(*nekton.Node).Kill, func(n *nekton.Node) { _ = n.Close() }} {
			synctest.Test(t, func(t *testing.T) {
				s := &neighborhood{t: t}
				s.network.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
				a, b, c := s.start("a", "a", "a"), s.start("b", "b", "a"), s.start("c", "c", "a")
				time.Sleep(5 * time.Second)
				stop(a)
				time.Sleep(down)
				a = s.start("a", "a", "a")
				d := s.start("d", "d", "a")
				time.Sleep(15 * time.Second)
				s.expectCluster(a, b, c, d)
			})
		}
	}
}

func TestMembersThatRestartWithoutAReachableSeedAreTakenBack(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		t.Run(fmt.Sprint("alone, after ", pause), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &neighborhood{t: t}
				a, b, c := s.start("a", "a"), s.start("b", "b", "a"), s.start("c", "c", "a")
				time.Sleep(5 * time.Second)
				c.Kill()
				time.Sleep(pause)
				c = s.start("c", "c")
				time.Sleep(15 * time.Second)
				s.expectCluster(a, b, c)
			})
		})
	}
	t.Run("two that find each other first", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &neighborhood{t: t}
			a, b, c := s.start("a", "a"), s.start("b", "b", "a"), s.start("c", "c", "a")
			time.Sleep(5 * time.Second)
			s.network.Split([]string{"a"})
			b.Kill()
			c.Kill()
			b, c = s.start("b", "b"), s.start("c", "c", "b")
			time.Sleep(10 * time.Second)
			s.network.Split()
			time.Sleep(15 * time.Second)
			s.expectCluster(a, b, c)
		})
	})
}

// The alert NektonRefuses fires if a node's refusals rise in every window of two minutes, for ten minutes.
func TestANeighborAtACrashedMembersAddressGetsPauses(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, belongTo := range map[string]func(*nekton.Config, string){
		"names": func(config *nekton.Config, cluster string) { config.Cluster = cluster },
		"keys": func(config *nekton.Config, cluster string) {
			config.Keys = [][]byte{[]byte(strings.Repeat(cluster, 8))}
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 6, func(config *nekton.Config) { belongTo(config, "shop") }, func(c *cluster) {
				c.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
				takeAddress := func(name, cluster string) *nekton.Node {
					return c.start(func(config *nekton.Config) {
						belongTo(config, cluster)
						config.Name, config.Network, config.Join = name, c.Host("n5"), nil
					})
				}
				c.nodes[5].Kill()
				time.Sleep(time.Minute)
				neighbor := takeAddress("mail-1", "mail")
				lastPause := time.Now()
				var samples []string // one every 30 s
				for i := range 60 {
					time.Sleep(30 * time.Second)
					samples = append(samples, fmt.Sprint(neighbor.Stats().Refused))
					if i >= 4 && samples[i] == samples[i-4] {
						lastPause = time.Now()
					}
					if time.Since(lastPause) >= 10*time.Minute {
						c.Fatal("the alert fires:", samples[i])
					}
				}
				neighbor.Kill()
				back := takeAddress("n5", "shop")
				c.until(5*time.Minute, "the member is taken back without a seed", func() bool { return len(back.Members()) == 6 })
			})
		})
	}
}
