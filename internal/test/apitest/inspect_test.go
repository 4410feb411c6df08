package apitest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

func (c *cluster) laptop(keys ...[]byte) nekton.Config {
	return nekton.Config{Network: c.Host("laptop"), Join: []string{"n0"}, Keys: keys}
}

func TestAQueryDecodesOnlyWhatItShows(t *testing.T) {
	rates := make([]float64, 300)
	for i := range rates {
		rates[i] = 1 / float64(i+3)
	}
	rates[0] = math.NaN()
	values := map[string]any{"list": make([]struct{ N int }, 20_000), "rates": rates, "text": strings.Repeat("é", 1<<16), "load": 3}
	virtual(t, 1, func(c *nekton.Config) { c.Values = values }, func(c *cluster) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		a, err := c.laptop().Inspect(c.Context(), "", report.Question{})
		if err != nil {
			c.Fatal(err)
		}
		own := c.nodes[0].Report().Members[0].Values
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 2<<20 {
			c.Errorf("two queries allocated %d bytes", after.TotalAlloc-before.TotalAlloc)
		}
		for key, want := range map[string]string{"list": "… (80003 bytes)", "rates": "[NaN 0.25", "text": "éé", "load": "3"} {
			if got := fmt.Sprint(own[key]); !strings.HasPrefix(got, want) || len(got) > 1100 {
				c.Errorf("%s has %d bytes: %.40s", key, len(got), got)
			}
		}
		if a.Truncated || !a.Stranger {
			c.Errorf("got %+v", a)
		}
	})
}

// mockNode answers queries at host:7946 with the JSON that answer returns.
func mockNode(c *cluster, host string, answer func(question string) string) {
	l, err := c.Host(host).Listen("tcp", ":7946")
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			framing := seal.V2(nil).Stream(new(seal.Buffers), conn, transport.Limits{}, false)
			if b, err := framing.Next(); err == nil {
				const answerEntry = 9 // docs/internals/wire-v2.md
				f := swim.Frame{Kind: swim.FrameAck, State: fields.Append([]byte{answerEntry}, answer(string(b)))}
				f.From.Claim = member.Claim{Name: host, State: member.Alive, Addr: transport.AddrOf(l.Addr())}
				_ = framing.Write(wirev2.New("").AppendFrame(nil, &f))
			}
			_ = conn.Close()
		}
	}()
}

func TestAnOversizedAnswerIsRejected(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		mockNode(c, "broken", func(string) string { return `{"members":[` + strings.Repeat("0,", 100_000) + `0]}` })
		if _, err := c.laptop().Inspect(c.Context(), "broken", report.Question{}); !errors.Is(err, report.ErrTooLarge) {
			c.Errorf("got %v, want ErrTooLarge", err)
		}
	})
}

// A dialLog is a network that records where it is asked to connect.
type dialLog struct {
	nekton.Network
	dials sync.Map
}

func (d *dialLog) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.dials.Store(address, true)
	return d.Network.Dial(ctx, network, address)
}

// A misled source adds members to the first answer, as a dishonest member could.
type misled struct {
	report.Source
	addrs []string
}

func (m misled) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := m.Source.Inspect(ctx, address, q)
	for _, at := range m.addrs {
		a.Members = append(a.Members, report.Member{Name: "x" + at, Addr: netip.MustParseAddrPort(at), State: report.Alive})
	}
	return a, err
}

func TestAQueryDialsOnlyWhatTheProtocolWould(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		networks := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
		ofNode, ofClient := &dialLog{Network: c.Host("x")}, &dialLog{Network: c.Host("laptop")}
		seed, gone := c.nodes[0].Report().Addr.String(), c.nodes[1].Report().Addr.String()
		n := c.start(func(cfg *nekton.Config) { cfg.Network, cfg.Join, cfg.Networks = ofNode, []string{seed}, networks })
		c.until(10*time.Second, "all know each other", func() bool { return c.all(3) })
		_ = c.nodes[1].Close()
		time.Sleep(5 * time.Second)
		ofNode.dials.Clear()

		forbidden := []string{"127.0.0.1:280", "[::1]:280", "0.0.0.0:280", "192.0.2.1:7946"}
		client := nekton.Config{Network: ofClient, Join: []string{seed}, Networks: networks}
		for _, source := range []misled{{n, append([]string{gone, "10.0.0.1:22"}, forbidden...)}, {client, forbidden}} {
			w := httptest.NewRecorder()
			page := status.Handler(source, "localhost")
			if page.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/cluster.json", nil)); w.Code != 200 {
				c.Errorf("%d %s", w.Code, w.Body)
			}
		}
		if _, err := n.Inspect(c.Context(), "", report.Question{Of: "n1"}); err == nil || !strings.Contains(err.Error(), "has left") {
			c.Errorf("a query for a member that has left: %v", err)
		}
		if _, err := n.Inspect(c.Context(), "192.0.2.1", report.Question{}); err == nil || !strings.Contains(err.Error(), "Config.Networks") {
			c.Errorf("a query outside Networks: %v", err)
		}
		if a, err := n.Inspect(c.Context(), seed, report.Question{Referred: true}); err != nil || a.Name != "n0" {
			c.Errorf("a query to a listed member: %v", err)
		}
		for _, log := range []*dialLog{ofNode, ofClient} {
			for address := range log.dials.Range {
				if address != seed {
					c.Errorf("dialed %v", address)
				}
			}
		}
	})
}

// A sidecar is a network whose connections all seem to come from 127.0.0.6, and to have been made to local if that is set.
type sidecar struct {
	nekton.Network
	local net.Addr
}

type sidecarListener struct {
	net.Listener
	local net.Addr
}

type sidecarConn struct {
	net.Conn
	local net.Addr
}

func (s sidecar) Listen(network, address string) (net.Listener, error) {
	l, err := s.Network.Listen(network, address)
	return sidecarListener{l, s.local}, err
}

func (l sidecarListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil && l.local == nil {
		return sidecarConn{conn, conn.LocalAddr()}, nil
	}
	return sidecarConn{conn, l.local}, err
}

func (c sidecarConn) LocalAddr() net.Addr { return c.local }

func (sidecarConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 6), Port: 40000}
}

func TestASidecarDoesNotMakeOutsidersTrusted(t *testing.T) {
	for _, local := range []net.Addr{nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7946}} {
		virtual(t, 1, func(cfg *nekton.Config) {
			cfg.Network, cfg.Join, cfg.Values = sidecar{cfg.Network, local}, nil, map[string]any{"token": "secret"}
		}, func(c *cluster) {
			a, err := c.laptop().Inspect(c.Context(), "", report.Question{})
			if err != nil || (len(a.Members[0].Values) > 0) != (local != nil) {
				c.Errorf("connected to %v: got %+v, %v", local, a.Members, err)
			}
		})
	}
}

func TestTheLogNamesASidecarOutsideNetworks(t *testing.T) {
	virtual(t, 1, func(cfg *nekton.Config) {
		cfg.Network, cfg.Join, cfg.Networks = sidecar{Network: cfg.Network}, nil, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	}, func(c *cluster) {
		_, err := c.laptop().Inspect(c.Context(), "", report.Question{})
		synctest.Wait()
		if err == nil || c.log.Count(`sidecar=127.0.0.6 remedy="exclude this port`) != 1 {
			c.Errorf("%v; the log has: %s", err, &c.log)
		}
	})
}

// Readers occupy all their slots with queries for a member that hangs. A client with the cluster key is answered at once.
func TestReadersHaveTheirOwnQuerySlots(t *testing.T) {
	virtual(t, 2, func(cfg *nekton.Config) { cfg.Keys = [][]byte{old} }, func(c *cluster) {
		c.Pause("n1")
		defer c.Pause()
		var readers sync.WaitGroup
		var busy atomic.Int32
		for range 40 {
			readers.Go(func() {
				_, err := c.laptop(nekton.ReaderKeys(old)...).Inspect(c.Context(), "", report.Question{Of: "n1"})
				if errors.Is(err, nekton.ErrRefused) {
					busy.Add(1)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		if _, err := c.laptop(old).Inspect(c.Context(), "", report.Question{}); err != nil || time.Since(began) > 100*time.Millisecond {
			c.Errorf("after %v: %v", time.Since(began), err)
		}
		if readers.Wait(); busy.Load() != 8 {
			c.Errorf("%d of 40 readers were refused, want 8", busy.Load())
		}
	})
}

func TestAnErrorQuotesOnlyTheBeginningOfALongKey(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		if err := c.nodes[0].Set(strings.Repeat("k", 1<<20), 1); !errors.Is(err, nekton.ErrTooLarge) || len(err.Error()) > 500 {
			c.Errorf("got %.600v", err)
		}
	})
}

// greeted is a network on which a request already waits when Listen returns.
type greeted struct {
	nekton.Network
	request func(address string)
}

func (g greeted) Listen(network, address string) (net.Listener, error) {
	l, err := g.Network.Listen(network, address)
	if err == nil {
		go g.request(l.Addr().String())
		synctest.Wait()
	}
	return l, err
}

// Under the race detector, this fails whenever a request can reach a node that is not completely set up.
func TestAQueryThatArrivesDuringStartIsAnswered(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		for range 20 {
			answered := make(chan string)
			n := c.start(func(config *nekton.Config) {
				config.Join, config.Logger = nil, slog.New(slog.DiscardHandler)
				config.Network = greeted{config.Network, func(address string) {
					a, err := nekton.Config{Network: c.Host("operator")}.Inspect(c.Context(), address, report.Question{})
					if err != nil {
						c.Error(err)
					}
					answered <- a.Name
				}}
			})
			if name := <-answered; name != n.Name() {
				c.Errorf("%q answered at the address of %s", name, n)
			}
		}
	})
}

// deaf is a network on which nobody reads what comes.
type deaf struct{ nekton.Network }

type deafConn struct {
	net.Conn
	ctx context.Context
}

func (d deaf) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.Network.Dial(ctx, network, address)
	return deafConn{conn, ctx}, err
}

func (c deafConn) Read([]byte) (int, error) {
	<-c.ctx.Done()
	return 0, net.ErrClosed
}

// Strangers who ask all the time, and do not even read the answers, do not lock out the operator who is logged in on the host of a
// member. They are not told what programs write.
func TestStrangersDoNotLockOutTheOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		for _, name := range []string{"a", "b"} {
			n, err := nekton.Start(nekton.Config{Name: name, Network: network.Host(name), Join: []string{"a"}, Values: map[string]any{"load": 1}})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Kill()
		}
		time.Sleep(5 * time.Second)
		laptop := nekton.Config{Network: network.Host("laptop")}
		a, err := laptop.Inspect(t.Context(), "a", report.Question{})
		if err != nil || len(a.Members) != 2 || len(a.Members[0].Values) > 0 || !a.Stranger {
			t.Errorf("a stranger gets %+v, %v", a, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for range 500 {
			go func() {
				for ctx.Err() == nil {
					_, _ = nekton.Config{Network: deaf{network.Host("x")}}.Inspect(ctx, "a", report.Question{Try: true})
				}
			}()
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		a, err = nekton.Config{Network: network.Host("b")}.Inspect(t.Context(), "a", report.Question{})
		if took := time.Since(began); err != nil || took > time.Second || len(a.Members) != 2 || len(a.Members[0].Values) != 1 {
			t.Errorf("after %v, the operator gets %+v, %v", took, a, err)
		}
		cancel()
		time.Sleep(3 * time.Second) // until all strangers are gone
	})
}

func TestInspectWrapsTheEndOfItsContext(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.Split([]string{"n1"})
		c.Pause("n2")
		cause := errors.New("the caller gave up")
		visitor := nekton.Config{Network: c.Host("laptop")}
		for _, q := range []struct {
			from        report.Source
			address, of string
			want        error
		}{
			{c.nodes[0], "n1", "", report.ErrNoHost},
			{c.nodes[0], "", "n1", report.ErrNoHost},
			{visitor, "n2", "", report.ErrHangs},
		} {
			ctx, stop := context.WithTimeoutCause(c.Context(), time.Second/10, cause)
			defer stop()
			_, err := q.from.Inspect(ctx, q.address, report.Question{Of: q.of})
			if !errors.Is(err, q.want) || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, cause) {
				c.Errorf("after a deadline: %v", err)
			}
			ctx, cancel := context.WithCancelCause(c.Context())
			time.AfterFunc(time.Second/10, func() { cancel(cause) })
			_, err = q.from.Inspect(ctx, q.address, report.Question{Of: q.of})
			if !errors.Is(err, context.Canceled) || !errors.Is(err, cause) {
				c.Errorf("after a cancellation: %v", err)
			}
		}
	})
}

// The host of one address may be down, and its error hides nothing about the others.
func TestOneAddressThatAnswersIsEnoughToAsk(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.Split([]string{"n1"})
		visitor := nekton.Config{Network: c.Host("laptop"), Join: []string{"", "n1", "n0"}}
		ctx, cancel := context.WithTimeout(c.Context(), 4*time.Second)
		defer cancel()
		began := time.Now()
		if a, err := visitor.Inspect(ctx, "", report.Question{}); err != nil || a.Name != "n0" || time.Since(began) > time.Second {
			c.Errorf("after %v, %q answers: %v", time.Since(began), a.Name, err)
		}
		c.nodes[0].Kill()
		_, err := visitor.Inspect(ctx, "", report.Question{})
		if !errors.Is(err, report.ErrEnded) || !errors.Is(err, report.ErrNoHost) {
			c.Errorf("the process of one has ended, and the host of the other is down: %v", err)
		}
		visitor.Join = []string{""}
		if _, err := visitor.Inspect(ctx, "", report.Question{}); !strings.Contains(fmt.Sprint(err), "Config.Join is empty") {
			c.Errorf("no address is given: %v", err)
		}
	})
}

// The ways to a dead process say nothing about the next one of its name.
func TestTriedPathsAreThoseOfOneProcess(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		path := func() report.Path {
			a, err := c.nodes[0].Inspect(c.Context(), "", report.Question{Try: true})
			i := slices.IndexFunc(a.Members, func(m report.Member) bool { return m.Name == "n2" })
			if err != nil || i < 0 {
				c.Fatalf("%+v, %v", a, err)
			}
			return a.Members[i].Path
		}
		c.nodes[2].Kill()
		c.until(time.Minute, "it is gone", func() bool { return len(c.nodes[0].Members()) == 2 })
		if p := path(); !p.Bad() {
			c.Errorf("a dead process is reached: %v", p)
		}
		c.nodes = c.nodes[:2]
		c.start(func(cfg *nekton.Config) { cfg.Network = c.Host("n2") })
		c.until(time.Second, "it is back", func() bool { return c.all(3) })
		time.Sleep(time.Second) // the cached answer expires, but the paths are not tried again yet
		if p := path(); p.Bad() {
			c.Errorf("the next one is not reached: %v", p)
		}
	})
}

func TestAStatusPageShowsWhatMembersPublish(t *testing.T) {
	values := map[string]any{"service": struct{ Port int }{80}, "names": map[int]string{7: "seven"}, "list": []any{1, "two", nil}}
	virtual(t, 1, func(c *nekton.Config) { c.Values = values }, func(c *cluster) {
		page, err := json.Marshal(c.nodes[0].Members())
		if err != nil {
			c.Fatal(err)
		}
		for _, part := range []string{`"name":"n0"`, `"state":"alive"`, `"service":{"Port":80}`, `"names":{"7":"seven"}`,
			`"list":[1,"two",null]`} {
			if !strings.Contains(string(page), part) {
				c.Errorf("the page lacks %s: %.300s", part, page)
			}
		}
	})
}

func TestAPathTestEndsWithItsQuery(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.Cut(nektontest.Link{From: "n0", To: "n2"})
		ctx, cancel := context.WithTimeout(c.Context(), 10*time.Millisecond)
		defer cancel()
		began := time.Now()
		if _, err := c.nodes[0].Inspect(ctx, "", report.Question{Try: true}); err != nil || time.Since(began) > 10*time.Millisecond {
			c.Errorf("the query ends after %v with %v", time.Since(began), err)
		}
		a, err := c.nodes[0].Inspect(c.Context(), "", report.Question{Try: true})
		if m, _ := a.Sees("n2"); err != nil || !m.Path.Bad() {
			c.Errorf("the next query finds the path %v, %v", m.Path, err)
		}
	})
}

func TestARoundTripOfZeroCountsAsMeasured(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		time.Sleep(5 * time.Second)
		a, err := c.nodes[0].Inspect(c.Context(), "", report.Question{})
		if m, _ := a.Sees("n1"); err != nil || m.RoundTrip != time.Nanosecond {
			c.Errorf("the round trip is %v, and the error %v", m.RoundTrip, err)
		}
	})
}
