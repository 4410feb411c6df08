package apitest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// A logger is told each line.
type logger struct {
	slog.Handler
	line func(message string)
}

func (l logger) Enabled(context.Context, slog.Level) bool { return true }

func (l logger) Handle(_ context.Context, r slog.Record) error {
	text := r.Message
	r.Attrs(func(a slog.Attr) bool { text += " " + a.String(); return true })
	l.line(text)
	return nil
}

// A full pipe or a disk that hangs blocks the log of a node. The node goes on all the same, and ends in time. When the log goes
// on, it says what is missing.
func TestALogThatBlocksDisturbsNobody(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		blocked, open, lines := make(chan bool, 1), make(chan struct{}), make(chan string, 1000)
		n := c.start(func(cfg *nekton.Config) {
			cfg.Logger = slog.New(logger{line: func(text string) {
				select {
				case blocked <- true:
				default:
				}
				<-open
				lines <- text
			}})
		})
		c.until(10*time.Second, "all know each other", func() bool { return c.all(4) })
		self, _ := n.Member(n.Name())
		_, send := attack(c)
		send([]byte("nonsense"), self.Addr)
		<-blocked
		n.Handle("topic", func(nekton.Message) ([]byte, error) { time.Sleep(time.Hour); return nil, nil })
		before := n.Stats()
		time.Sleep(time.Minute)
		if got := n.Stats().PacketsReceived - before.PacketsReceived; got < 60 || !c.all(4) || c.nodes[0].Stats().FalseAlarms > 0 {
			c.Errorf("in a minute, it has read %d packets; the others list %v", got, c.nodes[0].Members())
		}
		began := time.Now()
		n.Kill()
		if took := time.Since(began); took > 2*time.Second {
			c.Errorf("it took %v to end", took)
		}
		close(open)
		for _, want := range []string{"member joined", "member joined", "member joined", "rejected traffic from a peer"} {
			if line := <-lines; !strings.Contains(line, want) {
				c.Errorf("the log has %q, want %q", line, want)
			}
		}
	})
}

func TestTheLoggerMayCloseTheNode(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		var once sync.Once
		started, closed := make(chan *nekton.Node, 1), make(chan time.Duration)
		started <- c.start(func(cfg *nekton.Config) {
			cfg.Voters = []string{"nobody"} // which the log tells
			cfg.Logger = slog.New(logger{line: func(string) {
				once.Do(func() {
					n, began := <-started, time.Now()
					_ = n.Close()
					closed <- time.Since(began)
				})
			}})
		})
		if took := <-closed; took > 2*time.Second {
			c.Errorf("Close took %v", took)
		}
	})
}

// serve answers connections to a host like some other program.
func serve(c *cluster, host string, talk func(net.Conn)) {
	l, err := c.Host(host).Listen("tcp", ":7946")
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { defer conn.Close(); talk(conn) }()
		}
	}()
}

// Port 7946 is also that of programs with memberlist, such as Docker Swarm. Who has the wrong address reads so, and the node that
// is called by mistake says it, too.
func TestAnotherProgramIsNamed(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		for host, other := range map[string]struct {
			talk func(net.Conn)
			want string
		}{
			"web": {func(conn net.Conn) {
				_, _ = conn.Read(make([]byte, 1000))
				_, _ = io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			}, "the address belongs to another service"},
			"swarm": {func(conn net.Conn) { _, _ = conn.Read(make([]byte, 1)) }, "the peer may be another service"},
			"hangs": {func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }, "the peer may be hung"},
		} {
			serve(c, host, other.talk)
			n := c.start(func(cfg *nekton.Config) { cfg.Join = []string{host} })
			c.until(time.Minute, other.want+" is in the log", func() bool { return c.log.Count(other.want) > 0 })
			n.Kill()
		}
		host, _ := attack(c)
		for first, reason := range map[string]string{"GET / HTTP/1.1\r\n\r\n": "another protocol",
			"\x06\x83\xa5Nodes": "another gossip version"} {
			conn, err := host.Dial(c.Context(), "tcp", "n0:7946")
			if err != nil {
				c.Fatal(err)
			}
			_, _ = io.WriteString(conn, first)
			if answer, _ := io.ReadAll(conn); strings.Contains(string(answer), "this is a node of nekton") != (reason == "another gossip version") {
				c.Errorf("%s: the answer is %q", reason, answer)
			}
			conn.Close()
			synctest.Wait()
			if count := c.log.Count(fmt.Sprintf("reason=%q", reason)); count != 1 || c.nodes[0].Stats().Refused[reason] != 1 {
				c.Errorf("%s: %d lines, refused %v", reason, count, c.nodes[0].Stats().Refused)
			}
		}
	})
}

// Behind a balancer, a node that joins finds a seed, and then another one under the same address. If the seeds tell others only
// where they are on their side of it, the log names their Config.Advertise.
func TestSeedsBehindABalancerAreNamed(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		s := newSite(c)
		s.plug("a inner 10.1.0.1", "b inner 10.1.0.2", "balancer inner 10.1.0.9", "balancer outer 10.2.0.9", "x outer 10.2.0.1")
		s.run("a")
		s.run("b")
		balancer := s.machines["balancer"]
		defer balancer.Close()
		go func() {
			for {
				conn, err := balancer.Accept()
				if err != nil {
					return
				}
				go func() {
					defer conn.Close()
					first, f := make([]byte, 4096), swim.Frame{}
					size, _ := conn.Read(first)
					if size < 5 || wirev2.New("").ParseFrame(first[5:size], &f) != nil {
						return
					}
					to := "10.1.0.2:7946"
					if f.Kind == swim.FrameOpen {
						to = "10.1.0.1:7946"
					}
					seed, err := balancer.Dial(c.Context(), "tcp", to)
					if err != nil {
						return
					}
					defer seed.Close()
					_, _ = seed.Write(first[:size])
					go func() { _, _ = io.Copy(seed, conn) }()
					_, _ = io.Copy(conn, seed)
				}()
			}
		}()
		n := s.run("x", "10.2.0.9")
		c.until(10*time.Second, "the log names it", func() bool { return c.log.Count("check its Config.Advertise") == 1 })
		ctx, stop := context.WithTimeout(c.Context(), time.Second)
		defer stop()
		if err := n.WaitJoined(ctx); err == nil || !strings.Contains(err.Error(), "check its Config.Advertise") {
			c.Errorf("WaitJoined returns %v", err)
		}
	})
}

// Where packets are blocked, streams keep the node a member. Its log names the cause, and not its address.
func TestBlockedPacketsAreNamed(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.Cut(nektontest.Link{To: "n3", OneWay: true, Only: nektontest.UDP})
		c.start(nil)
		c.until(time.Minute, "the log asks for UDP", func() bool { return c.log.Count("over TCP but not UDP") == 1 })
		time.Sleep(5 * time.Minute)
		if udp, advertise := c.log.Count("over TCP but not UDP"), c.log.Count("Advertise"); udp != 1 || advertise > 0 || !c.all(4) {
			c.Errorf("%d lines about UDP, %d about Advertise; n0 lists %v", udp, advertise, c.nodes[0].Members())
		}
	})
}

func TestAPathThatLosesFullPacketsIsNamed(t *testing.T) {
	for _, isOneWay := range []bool{false, true} {
		virtual(t, 3, nil, func(c *cluster) {
			c.LimitMTU(nektontest.Link{From: "n2", OneWay: isOneWay, Only: nektontest.TCP}, 1280)
			_ = c.nodes[2].Set("large", make([]byte, 3000))
			c.until(time.Minute, "the log asks for the MTU", func() bool { return c.log.Count("MTU black hole") > 0 })
			if c.log.Count("the peer may be hung") > 0 || !c.all(3) {
				c.Errorf("members are %v", c.nodes[0].Members())
			}
		})
	}
}

// Broadcasts that find no room are counted, and the log says so for each topic.
func TestLostMessagesAreLogged(t *testing.T) {
	testkit.SkipIfShort(t)
	virtual(t, 2, nil, func(c *cluster) {
		for _, topic := range []string{"slow", "slower"} {
			c.nodes[1].Handle(topic, func(nekton.Message) ([]byte, error) { time.Sleep(time.Second); return nil, nil })
		}
		for range 30_000 { // a queue holds 32 MiB
			for _, topic := range []string{"slow", "slower"} {
				if err := c.nodes[0].Broadcast(topic, make([]byte, nekton.MaxBroadcast)); err != nil {
					c.Fatal(err)
				}
			}
			time.Sleep(1100 * time.Microsecond)
		}
		c.until(10*time.Second, "messages are lost", func() bool { return c.nodes[1].Stats().MessagesLost > 100 })
		for _, topic := range []string{"slow", "slower"} {
			if count := c.log.Count("topic=" + topic + "\n"); count != 1 {
				c.Errorf("%s: %d lines", topic, count)
			}
		}
	})
}

// 17,000 processes are said to be members, and all answer. A node lists no more of them than it can, and says so once.
func TestTheLogSaysThatThereAreTooManyMembers(t *testing.T) {
	testkit.SkipIfShort(t)
	const most = 16384
	virtual(t, 1, nil, func(c *cluster) {
		host := c.Host("crowd")
		listener, err := host.Listen("tcp", ":7946")
		if err != nil {
			c.Fatal(err)
		}
		defer listener.Close()
		conn, err := host.ListenPacket("udp", listener.Addr().String())
		if err != nil {
			c.Fatal(err)
		}
		defer conn.Close()
		wire := wirev2.New("")
		go func() {
			for b := make([]byte, 1500); ; {
				size, from, err := conn.ReadFrom(b)
				var ping swim.Packet
				if err != nil {
					return
				}
				if wire.ParsePacket(b[:size], &ping) == nil && ping.Probe.Kind == probe.Ping {
					ack := swim.Packet{From: ping.Probe.Name, Probe: probe.Message{Kind: probe.Ack, Seq: ping.Probe.Seq}}
					_, _ = conn.WriteTo(wire.AppendPacket(nil, &ack), from)
				}
			}
		}()
		n0 := tableOf(c, host, "n0")["n0"]
		at := netip.MustParseAddrPort(conn.LocalAddr().String())
		for i := 0; i < 17000; i += 20 {
			p := swim.Packet{From: "x0", For: swim.InstanceHash(n0.Name, n0.Stamp.Life)}
			for j := range 20 {
				claim := member.Claim{Name: fmt.Sprint("x", i+j), Addr: at, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}}
				p.Claims = append(p.Claims, claim)
			}
			_, _ = conn.WriteTo(wire.AppendPacket(nil, &p), net.UDPAddrFromAddrPort(n0.Addr))
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		if listed, told := len(c.nodes[0].Members()), c.log.Count("member limit reached"); listed != most || told != 1 {
			c.Errorf("it lists %d, and has said %d times that there are more", listed, told)
		}
	})
}

// The log names errors in a Config that show only when the node runs.
func TestTheLogNamesWhatIsWrongWithTheConfig(t *testing.T) {
	elsewhere := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	for about, change := range map[string]func(*nekton.Config){
		"list it; check Config.Advertise\" addr=10.0.0.3:99": func(c *nekton.Config) { c.Advertise = "n2:99" },
		"under these names\" voters=[web]":                   func(c *nekton.Config) { c.Voters = []string{"web"} },
		"names, not addresses\" voters=[web:7946]":           func(c *nekton.Config) { c.Voters = []string{"web:7946"} },
		"names, not addresses\" voters=[10.0.0.1]":           func(c *nekton.Config) { c.Voters = []string{"10.0.0.1"} },
		"Config.Advertise is a wildcard address":             func(c *nekton.Config) { c.Advertise = "0.0.0.0" },
		"Config.Voters has only empty names":                 func(c *nekton.Config) { c.Voters = strings.Split("", ",") },
		"10.0.0.1:7946 is not in":                            func(c *nekton.Config) { c.Networks = elsewhere },
	} {
		virtual(t, 2, nil, func(c *cluster) {
			c.start(change)
			c.until(time.Minute, about, func() bool { return c.log.Count(about) == 1 })
			time.Sleep(5 * time.Minute)
			if n := c.log.Count(about); n != 1 {
				c.Errorf("%s: the log has it %d times", about, n)
			}
		})
	}
}

// If connections open and then carry nothing, as on a path that loses packets of full size, the
// log says so, but not each time.
func TestStreamsThatGetStuckAreLogged(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		if _, err := c.Host("silent").Listen("tcp", ":7946"); err != nil {
			c.Fatal(err)
		}
		n := c.start(func(config *nekton.Config) { config.Join = []string{"silent"} })
		time.Sleep(50 * time.Second)
		if count := c.log.Count("the peer may be hung"); count != 1 || len(n.Members()) != 1 {
			c.Errorf("it was logged %d times", count)
		}
	})
}
