//go:build go1.25

package nekton_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
)

func TestValuesReachAll(t *testing.T) {
	type load struct{ CPU, Memory float64 }
	with := func(c *nekton.Config) { c.Values = map[string]any{"name": c.Name} }
	virtual(t, 5, with, func(c *cluster) {
		first := c.nodes[0]
		large := strings.Repeat("x", nekton.MaxValue)
		for key, value := range map[string]any{"load": load{0.5, 3}, "large": large, "raw": []byte{1, 0, 2}} {
			if err := first.Set(key, value); err != nil {
				c.Fatal(err)
			}
		}
		late := c.start(with)
		c.until(3*time.Second, "all can read them", func() bool {
			for _, n := range c.nodes {
				if read[load](n, first, "load") != (load{0.5, 3}) || read[string](n, first, "large") != large ||
					len(read[[]byte](n, first, "raw")) != 3 {
					return false
				}
			}
			return read[string](late, c.nodes[4], "name") == "n4" && read[string](first, late, "name") == "n5"
		})

		if err := first.Set("large", large+"x"); !errors.Is(err, nekton.ErrTooLarge) ||
			!strings.HasSuffix(err.Error(), ": value too large: 1048577 bytes, the limit is 1048576") {
			c.Errorf("a value above the limit: %v", err)
		}
		if err := first.Set("func", func() {}); err == nil {
			c.Error("a function was published")
		}
		if err := first.Delete("load"); err != nil {
			c.Error(err)
		}
		c.until(time.Second, "it is deleted everywhere", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool {
				m, _ := n.Member("n0")
				_, err := nekton.Get[load](m, "load")
				return !errors.Is(err, nekton.ErrNoValue)
			})
		})
		m, _ := late.Member("n0")
		if _, err := nekton.Get[int](m, "large"); err == nil || errors.Is(err, nekton.ErrNoValue) {
			c.Errorf("a string was read as a number: %v", err)
		}
	})
}

// A census is a value that calls a method of its node while it is encoded.
type census struct{ node *nekton.Node }

func (c census) MarshalText() ([]byte, error) { return fmt.Append(nil, c.node.Stats().Alive), nil }

func TestAValueMayUseItsNode(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		if err := n.Set("members", census{n}); err != nil || read[string](n, n, "members") != "1" {
			c.Errorf("%q, %v", read[string](n, n, "members"), err)
		}
	})
}

func TestEventsTellWhatHappens(t *testing.T) {
	voters := func(c *nekton.Config) { c.Voters = strings.Split("n0,n1,n2,", ",") }
	virtual(t, 3, voters, func(c *cluster) {
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		var got []string
		step := make(chan struct{})
		go func() {
			defer close(step)
			for e := range c.nodes[0].Events(ctx) {
				got = append(got, e.String())
				if _, err := nekton.Get[string](e.Was, "key"); e.String() == "n1 updated: key" && (e.Was.Name != "n1" || err == nil) {
					c.Errorf("%v, and it was %v, with the key: %v", e, e.Was, err)
				}
			}
		}()
		time.Sleep(time.Second)
		_ = c.nodes[1].Set("key", "value")
		time.Sleep(time.Second)
		_ = c.nodes[1].Delete("key")
		time.Sleep(time.Second)
		_ = c.nodes[1].Close()
		time.Sleep(time.Second)
		c.nodes[2].Kill()
		time.Sleep(10 * time.Second)
		cancel()
		<-step
		want := []string{
			"n0 joined", "n1 joined", "n2 joined", "n0 gained the majority", "n1 updated: key", "n1 updated: no key",
			"n1 gone: left", "n2 updated: suspect", "n2 gone: failed", "n0 lost the majority",
		}
		if !slices.Equal(got, want) {
			c.Errorf("got %q", got)
		}
	})
}

// A loop that is busy for long skips events, but never the last.
func TestASlowLoopHoldsUpNobody(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		var last string
		for e := range c.nodes[0].Events(c.Context()) {
			if e.Member.Name != "n1" {
				continue
			}
			if e.Kind == nekton.Joined {
				for i := range 100 {
					_ = c.nodes[1].Set("count", i)
					time.Sleep(100 * time.Millisecond)
				}
				c.nodes[1].Kill()
				time.Sleep(20 * time.Second)
			}
			if last += fmt.Sprint(e.Kind, " "); e.Kind == nekton.Gone {
				break
			}
		}
		if last != "joined gone " {
			c.Errorf("got %s", last)
		}
	})
}

func TestStartSaysAllThatIsWrong(t *testing.T) {
	_, err := nekton.Start(nekton.Config{
		Name: "a\u202eb", Keys: [][]byte{[]byte("short")}, Timing: nekton.Timing{ProbeInterval: time.Second, ProbeTimeout: time.Minute},
		Join: []string{"", "::1", "10.0.0.1, 10.0.0.2", "a:b:c"},
	})
	for _, part := range []string{"unprintable", "ProbeTimeout", "5 bytes", `invalid address "10.0.0.1, 10.0.0.2"`,
		`invalid address "a:b:c"`} {
		if !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("%v does not speak of %s", err, part)
		}
	}
	if strings.Contains(err.Error(), "::1") || strings.Contains(err.Error(), `""`) {
		t.Errorf("%v complains of what is right", err)
	}
	for _, timing := range []nekton.Timing{{ProbeInterval: 5}, {ForgivenPause: 3}} {
		_, err = nekton.Start(nekton.Config{Keys: [][]byte{[]byte("")}, Timing: timing})
		for _, part := range []string{"the only key is empty", "check for a missing unit"} {
			if !strings.Contains(fmt.Sprint(err), part) {
				t.Errorf("%v does not speak of %s", err, part)
			}
		}
	}
	if _, err := nekton.Start(nekton.Config{Listen: "7001"}); err == nil || !strings.Contains(err.Error(), `":7001"`) {
		t.Errorf("a port without a colon: %v", err)
	}
	if _, err := nekton.Start(nekton.Config{Listen: "192.0.2.1:0"}); err == nil {
		t.Error("it listens on an address that this host does not have")
	}
}

// Who sets the largest number means never.
func TestTheLongestTimesDoNotOverflow(t *testing.T) {
	for _, timing := range []nekton.Timing{{SuspicionMult: math.MaxInt}, {ForgivenPause: math.MaxInt64}, {ProbeInterval: math.MaxInt64}} {
		virtual(t, 2, func(c *nekton.Config) { c.Timing = timing }, func(c *cluster) {
			c.Split([]string{"n0"})
			if time.Sleep(time.Hour); !c.all(2) {
				c.Errorf("with %+v, a member that does not answer has failed", timing)
			}
		})
	}
}

func TestAfterCloseOnlyReadingWorks(t *testing.T) {
	virtual(t, 3, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }, func(c *cluster) {
		n := c.nodes[2]
		c.until(time.Second, "it is in the majority", n.InMajority)
		if err := n.Close(); err != nil {
			c.Fatal(err)
		}
		c.until(time.Second, "the others know", func() bool { return len(c.nodes[0].Members()) == 2 && len(c.nodes[1].Members()) == 2 })
		if gone := c.nodes[0].Gone(); len(gone) != 1 || gone[0].State != nekton.Left {
			c.Errorf("gone are %v", gone)
		}
		_, asked := n.Ask(c.Context(), "n0", "topic", nil)
		_, pinged := n.Ping(c.Context(), "n0", "")
		_, pingedSelf := n.Ping(c.Context(), n.Name(), "")
		for what, err := range map[string]error{
			"Close": n.Close(), "Set": n.Set("key", 1), "Delete": n.Delete("key"), "Broadcast": n.Broadcast("topic", nil), "Ask": asked,
			"Ping": pinged, "Ping of itself": pingedSelf,
		} {
			if !errors.Is(err, net.ErrClosed) {
				c.Errorf("%s after Close: %v", what, err)
			}
		}
		if n.InMajority() {
			c.Error("it is in the majority after Close")
		}
		for range n.Events(c.Context()) {
			c.Error("an event after Close")
		}
		n.Stats()
		n.Kill()
	})
}

// When all nodes close at the same time, nobody waits for others that are gone.
func TestAllCloseAtOnce(t *testing.T) {
	virtual(t, 8, nil, func(c *cluster) {
		began, outcomes := time.Now(), make(chan error)
		for _, n := range c.nodes {
			go func() { outcomes <- n.Close() }()
		}
		for range c.nodes {
			if err := <-outcomes; err != nil || time.Since(began) > 500*time.Millisecond {
				c.Errorf("Close returned %v after %v", err, time.Since(began))
			}
		}
	})
}

func TestACloseThatNobodyHearsSaysSo(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.Split([]string{"n0"})
		if err := c.nodes[0].Close(); err == nil {
			c.Error("somebody has heard it")
		}
	})
}

// Of two processes with one name, the later one keeps it. Both logs say so, and where the other one is.
func TestALaterProcessTakesTheName(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		host := c.Host("elsewhere")
		c.start(func(config *nekton.Config) { config.Name, config.Network = "n1", host })
		c.until(20*time.Second, "the former process has said so", func() bool { return c.log.count("replaced by a newer process") == 1 })
		m, _ := c.nodes[0].Member("n1")
		later, _ := c.nodes[3].Member("n1")
		for _, line := range []string{
			"shutting down; Config.Name must be unique\" name=n1 addr=10.0.0.2:7946 other=" + later.Addr.String(),
			"an older process; Config.Name must be unique\" name=n1 addr=" + later.Addr.String() + " other=10.0.0.2:7946",
		} {
			if c.log.count(line) != 1 {
				c.Errorf("the log has %d times %s", c.log.count(line), line)
			}
		}
		if m.Addr != later.Addr {
			c.Errorf("n1 is at %v, and not at %v", m.Addr, later.Addr)
		}
		for range c.nodes[1].Events(c.Context()) { // they end
		}
		_, asked := c.nodes[1].Ask(c.Context(), "n0", "topic", nil)
		_, pinged := c.nodes[1].Ping(c.Context(), "n0", "")
		for what, err := range map[string]error{
			"Set": c.nodes[1].Set("key", 1), "Ask": asked, "Ping": pinged, "WaitJoined": c.nodes[1].WaitJoined(c.Context()),
			"Close": c.nodes[1].Close(),
		} {
			if !errors.Is(err, nekton.ErrReplaced) || !errors.Is(err, net.ErrClosed) {
				c.Errorf("%s of the former process: %v", what, err)
			}
		}
	})
}

// The log names errors in a Config that show only when the node runs.
func TestTheLogNamesWhatIsWrongWithTheConfig(t *testing.T) {
	elsewhere := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	for about, change := range map[string]func(*nekton.Config){
		"list it; check Config.Advertise\" addr=10.0.0.3:99": func(c *nekton.Config) { c.Advertise = "n2:99" },
		"takes node names, not addresses\" voters=[web]":     func(c *nekton.Config) { c.Voters = []string{"web"} },
		"Config.Advertise is a wildcard address":             func(c *nekton.Config) { c.Advertise = "0.0.0.0" },
		"Config.Voters has only empty names":                 func(c *nekton.Config) { c.Voters = strings.Split("", ",") },
		"10.0.0.1:7946 is not in":                            func(c *nekton.Config) { c.Networks = elsewhere },
	} {
		virtual(t, 2, nil, func(c *cluster) {
			c.start(change)
			c.until(time.Minute, about, func() bool { return c.log.count(about) == 1 })
			time.Sleep(5 * time.Minute)
			if n := c.log.count(about); n != 1 {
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
		if count := c.log.count("the peer may be hung"); count != 1 || len(n.Members()) != 1 {
			c.Errorf("it was logged %d times", count)
		}
	})
}

// On real sockets, too, a crash is found within seconds.
func TestOnTheSystemsNetwork(t *testing.T) {
	var nodes []*nekton.Node
	var join []string
	for i := range 5 {
		n, err := nekton.Start(nekton.Config{Name: fmt.Sprint("n", i), Listen: "127.0.0.1:0", Join: join})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		m, _ := n.Member(n.Name())
		nodes, join = append(nodes, n), []string{m.Addr.String()}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	settle := func(members int) {
		for _, n := range nodes {
			for range n.Events(ctx) {
				if len(n.Members()) == members {
					break
				}
			}
		}
	}
	settle(5)
	nodes[4].Kill()
	nodes = nodes[:4]
	settle(4)
	if ctx.Err() != nil {
		t.Fatal("not all was found in time")
	}
	if took, err := nodes[0].Ping(ctx, "n1", ""); err != nil || took <= 0 {
		t.Errorf("a ping took %v: %v", took, err)
	}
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

// The release of a member is there when others hear that it has joined.
func TestMembersSeeEachOthersRelease(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		want := c.nodes[0].Members()[0].Release
		if want == "" {
			c.Error("a node does not know its own release")
		}
		for e := range c.nodes[0].Events(c.Context()) {
			if e.Member.Release != want || e.Kind != nekton.Joined {
				c.Errorf("release %q: %v", e.Member.Release, e)
			}
			if len(c.nodes) == 5 {
				break
			}
			c.start(nil)
		}
		c.until(time.Second, "all see all releases", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool {
				return slices.ContainsFunc(n.Members(), func(m nekton.Member) bool { return m.Release != want })
			})
		})
	})
}

// The values of a node's Config are there when others hear that it has joined.
func TestTheValuesOfANodeComeWithIt(t *testing.T) {
	with := func(c *nekton.Config) { c.Values = map[string]any{"name": c.Name} }
	virtual(t, 8, with, func(c *cluster) {
		var joined, absent atomic.Int32
		for _, n := range c.nodes[:7] {
			go func() {
				for e := range n.Events(c.Context()) {
					if e.Kind == nekton.Joined && e.Member.Name == "n7" {
						joined.Add(1)
						if _, err := nekton.Get[string](e.Member, "name"); err != nil {
							absent.Add(1)
						}
					}
				}
			}()
		}
		for range 10 {
			_ = c.nodes[7].Close()
			c.nodes = c.nodes[:7]
			c.start(with)
			time.Sleep(1077 * time.Millisecond)
		}
		if joined.Load() < 50 || absent.Load() > 0 { // it may be back before all have heard that it went
			c.Errorf("%d of %d times the value was absent", absent.Load(), joined.Load())
		}
	})
}

// All methods may be called while the node is being closed, also Close itself.
func TestCloseInTheMiddle(t *testing.T) {
	for range 100 {
		synctest.Test(t, func(t *testing.T) {
			c := &cluster{T: t}
			c.start(nil)
			n := c.start(nil)
			time.Sleep(time.Second)
			var group sync.WaitGroup
			for _, f := range []func(){
				func() { _ = n.Close() }, n.Kill, func() { _ = n.Close() }, func() { _ = n.Broadcast("topic", nil) },
				func() { _ = n.Set("key", 1) }, func() { n.SetVoters("n0") },
				func() { n.Handle("topic", func(nekton.Message) ([]byte, error) { return nil, nil }) },
			} {
				group.Go(f)
			}
			group.Wait()
			c.nodes[0].Kill()
		})
	}
}

// Whoever calls Close first, it returns when all that the node does has ended.
func TestEveryCloseWaitsForHandlers(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		n, busy, done := c.nodes[1], make(chan bool), false
		n.Handle("topic", func(nekton.Message) ([]byte, error) {
			close(busy)
			time.Sleep(time.Minute)
			done = true
			return nil, nil
		})
		_ = c.nodes[0].Broadcast("topic", nil)
		<-busy
		go n.Kill()
		time.Sleep(time.Second)
		if err := n.Close(); !errors.Is(err, net.ErrClosed) || !done {
			c.Errorf("Close returns %v; the handler has ended: %v", err, done)
		}
	})
}

// A handler that waits for events is told of the end of the node, which waits for the handler.
func TestCloseEndsTheEventsOfAHandler(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
		defer cancel()
		n := c.nodes[0]
		n.Handle("topic", func(nekton.Message) ([]byte, error) {
			for range n.Events(ctx) {
			}
			return nil, nil
		})
		_ = c.nodes[1].Broadcast("topic", nil)
		time.Sleep(time.Second)
		if _ = n.Close(); ctx.Err() != nil {
			c.Error("they wait for each other")
		}
	})
}

// Equal maps are equal values, whatever order they are encoded in.
func TestAnEqualMapIsNoChange(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		events := eventsOf(c, c.nodes[1], func() {
			for range 50 {
				if err := c.nodes[0].Set("labels", map[string]string{"zone": "a", "rack": "7", "role": "web", "version": "3"}); err != nil {
					c.Fatal(err)
				}
				time.Sleep(time.Second)
			}
		})
		if len(events) != 3 {
			c.Errorf("events are %q", events)
		}
	})
}

// A map with other keys is another value, also if they print alike.
func TestAMapWithKeysOfAnotherTypeIsAChange(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		if err := errors.Join(n.Set("shards", map[int]string{1: "a"}), n.Set("shards", map[string]string{"1": "a"})); err != nil {
			c.Fatal(err)
		}
		if got := read[map[string]string](n, n, "shards"); got["1"] != "a" {
			c.Errorf("the second map is read as %v", got)
		}
	})
}
