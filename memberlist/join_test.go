package memberlist

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// An asked program counts how often it is asked for its state.
type asked struct {
	*program
	joins, others atomic.Int32
}

func (a *asked) LocalState(join bool) []byte {
	if join {
		a.joins.Add(1)
	} else {
		a.others.Add(1)
	}
	return []byte("x")
}

// A distant transport carries packets more slowly than streams.
type distant struct{ *MockTransport }

func (d distant) WriteTo(b []byte, addr string) (time.Time, error) {
	time.Sleep(time.Millisecond)
	return d.MockTransport.WriteTo(b, addr)
}

// Programs count members as soon as they have joined. And the state of a program travels with a join and once per
// PushPullInterval, since it may be large, and serf takes it for a sign that a member that is leaving has come back.
func TestWhoHasJoinedIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := new(wire), &asked{program: newProgram("")}
		var nodes []*Memberlist
		for i := range 8 {
			m := w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.Transport, c.Delegate, c.PushPullInterval = distant{c.Transport.(*MockTransport)}, p, 0
			})
			if nodes = append(nodes, m); i == 0 {
				continue
			}
			join(t, m, nodes[0])
			if n := nodes[0].NumMembers(); n != len(nodes) {
				t.Errorf("after join %d there are %d members", i, n)
			}
		}
		time.Sleep(time.Minute)
		if joins, others := p.joins.Load(), p.others.Load(); joins != 14 || others > 0 {
			t.Errorf("states were asked for %d times in 7 joins, and %d times later", joins, others)
		}
	})
}

// An elsewhere transport says that the node is where nobody is.
type elsewhere struct{ *MockTransport }

func (elsewhere) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{127, 9, 9, 9}, 7946, nil
}

// A busy transport carries packets late, each by another time.
type busy struct{ *MockTransport }

func (b busy) WriteTo(p []byte, addr string) (time.Time, error) {
	time.Sleep(time.Duration(rand.Int64N(int64(800 * time.Millisecond))))
	return b.MockTransport.WriteTo(p, addr)
}

// Many nodes that join together hear of each other late, and repair their tables. That needs no state of the program.
func TestManyThatJoinSendTheirStateOnce(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 24
		w, p := new(wire), &asked{program: newProgram("")}
		t.Cleanup(func() { time.Sleep(time.Minute) }) // until no packet is on its way
		var nodes []*Memberlist
		for i := range n {
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.Transport, c.Delegate, c.PushPullInterval, c.TCPTimeout = busy{c.Transport.(*MockTransport)}, p, time.Minute, 10*time.Second
			}))
		}
		var group sync.WaitGroup
		for _, m := range nodes[1:] {
			group.Go(func() {
				if _, err := m.Join([]string{nodes[0].LocalNode().Address()}); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		time.Sleep(30 * time.Second)
		if joins, others := p.joins.Load(), p.others.Load(); joins != 2*(n-1) || others > n/2 {
			t.Errorf("states were asked for %d times in %d joins, and %d times later", joins, n-1, others)
		}
	})
}

// Members behind a router send from another address. In this network nobody knows from where they do.
func TestNetworksSayWhereMembersLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, out := new(wire), new(lockedBuffer)
		within := func(c *Config) { c.CIDRsAllowed, _ = ParseCIDRs([]string{"127.0.0.0/24"}) }
		a := w.start(t, "a", func(c *Config) { within(c); c.LogOutput = out })
		join(t, w.start(t, "b", within), a)
		join(t, w.start(t, "c", func(c *Config) { c.Transport = elsewhere{c.Transport.(*MockTransport)} }), a)
		time.Sleep(time.Minute)
		if n := a.NumMembers(); n != 2 || !strings.Contains(out.String(), "outside the allowed networks node=c") {
			t.Errorf("there are %d members, and the log is\n%s", n, out)
		}
	})
}

// It is the most frequent mistake with NAT, containers and firewalls.
func TestAWrongAddressIsInTheLogOfBothSides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ours, theirs := new(wire), new(lockedBuffer), new(lockedBuffer)
		a := w.start(t, "a", func(c *Config) { c.LogOutput = theirs })
		b := w.start(t, "b", func(c *Config) { c.Transport, c.LogOutput = elsewhere{c.Transport.(*MockTransport)}, ours })
		join(t, b, a)
		join(t, w.start(t, "c", nil), a)
		time.Sleep(30 * time.Second)
		for who, text := range map[string]string{"the node": ours.String(), "the other side": theirs.String()} {
			warnings := 0
			for line := range strings.Lines(text) {
				if strings.Contains(line, "[WARN]") && strings.Contains(line, "addr=127.9.9.9:7946") {
					warnings++
				}
			}
			if warnings != 1 {
				t.Errorf("%d warnings in the log of %s name the address:\n%s", warnings, who, text)
			}
		}
	})
}

// A member that has left and comes back is listed after it has refuted that, which is no reason to doubt its address.
func TestNobodyDoubtsTheAddressOfAMemberThatIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, out := new(wire), new(lockedBuffer)
		log := func(c *Config) { c.LogOutput = out }
		var nodes []*Memberlist
		for i := range 4 {
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), log))
			join(t, nodes[i], nodes[:i]...)
		}
		for i, m := range nodes {
			if err := errors.Join(m.Leave(time.Minute), m.Shutdown()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			nodes[i] = w.start(t, fmt.Sprint("n", i), log)
			join(t, nodes[i], nodes[(i+1)%4], nodes[(i+2)%4], nodes[(i+3)%4])
			time.Sleep(time.Minute)
		}
		if strings.Contains(out.String(), "does not respond at its advertised address") {
			t.Errorf("the log is\n%s", out)
		}
	})
}

// Programs have short timeouts in their tests, as serf has. A node that comes back has to refute that it had left.
func TestWhoComesBackJoinsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(wire)
		quick := func(c *Config) { c.TCPTimeout = 100 * time.Millisecond }
		a := w.start(t, "a", quick)
		for range 5 {
			began, b := time.Now(), w.start(t, "b", quick)
			join(t, b, a)
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("joining took %v", took)
			}
			time.Sleep(time.Second)
			_, _ = b.Leave(time.Second), b.Shutdown()
		}
	})
}

// serf finds in the state which messages are too old for a member that joins. That waits until the others have answered. Many
// programs have one list for all nodes, so a node is on its own.
func TestTheStateComesBeforeOldMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := new(wire), newProgram("new")
		far := func(p *program) func(c *Config) {
			return func(c *Config) { c.Transport, c.Delegate = distant{c.Transport.(*MockTransport)}, p }
		}
		old := newProgram("old")
		a, b, c := w.start(t, "a", far(old)), w.start(t, "b", far(newProgram(""))), w.start(t, "c", far(p))
		join(t, b, a)
		old.queue.QueueBroadcast(message("said before"))
		if _, err := c.Join([]string{c.LocalNode().Address(), a.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "c has heard the message", func() bool { return p.has("message said before") })
		if i := slices.Index(p.heard, "state of old, join true"); i < 0 || i > slices.Index(p.heard, "message said before") {
			t.Errorf("c has heard %q", p.heard)
		}
	})
}

// A large program has the state of 1 MiB.
type large struct {
	*program
	state []byte
}

func (l large) LocalState(bool) []byte      { return l.state }
func (large) MergeRemoteState([]byte, bool) {}

// When many nodes join at once, memory that none of them needs any more costs more than the joins.
func TestJoinsKeepNoMemory(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 24
		w, p, nodes := new(wire), large{newProgram(""), make([]byte, 1<<20)}, []*Memberlist(nil)
		for i := range n {
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) { c.Delegate, c.EnableCompression = p, i%2 == 0 }))
		}
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		var group sync.WaitGroup
		for _, m := range nodes[1:] {
			group.Go(func() { join(t, m, nodes[0]) })
		}
		group.Wait()
		time.Sleep(time.Second)
		runtime.GC()
		runtime.ReadMemStats(&after)
		if kept := (int(after.HeapAlloc) - int(before.HeapAlloc)) >> 20; kept > n/2 {
			t.Errorf("%d joins with 1 MiB of state have left %d MiB", n-1, kept)
		}
	})
}

// A lossy transport drops half of all packets, as that of dskit may when processors are busy.
type lossy struct{ *MockTransport }

func (l lossy) WriteTo(p []byte, addr string) (time.Time, error) {
	if rand.IntN(2) == 0 {
		return time.Now(), nil
	}
	return l.MockTransport.WriteTo(p, addr)
}

func TestMembersMeetWhenHalfOfThePacketsAreLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, clusters = 10, 8
		met := 0
		for range clusters {
			w, nodes := new(wire), []*Memberlist(nil)
			for i := range n {
				nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
					c.Transport, c.DisableTcpPings, c.GossipInterval = lossy{c.Transport.(*MockTransport)}, true, 100*time.Millisecond
					c.ProbeInterval, c.ProbeTimeout, c.PushPullInterval = 5*time.Second, 2*time.Second, 5*time.Second
				}))
				join(t, nodes[i], nodes[max(0, i-1)])
			}
			time.Sleep(3 * time.Second)
			for _, m := range nodes {
				met += m.NumMembers() - 1
				_ = m.Shutdown()
			}
		}
		if share := 100 * met / (clusters * n * (n - 1)); share < 90 {
			t.Errorf("after three seconds, members list %d %% of the others", share)
		}
	})
}

// A single transport has one writer, and drops what comes while that is busy.
type single struct {
	*MockTransport
	free *atomic.Int64 // when the writer is, in nanoseconds
}

func (s single) WriteTo(p []byte, addr string) (time.Time, error) {
	now := time.Now()
	if busy := s.free.Load(); now.UnixNano() < busy || !s.free.CompareAndSwap(busy, now.Add(time.Millisecond/2).UnixNano()) {
		return now, nil
	}
	return s.MockTransport.WriteTo(p, addr)
}

func TestARoundGetsThroughASingleWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 8
		w, programs := new(wire), []*program(nil)
		var nodes []*Memberlist
		for i := range n {
			p := newProgram("")
			p.queue.NumNodes, p.queue.RetransmitMult = func() int { return n }, n-1
			programs = append(programs, p)
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.Transport, c.Delegate, c.GossipNodes = single{c.Transport.(*MockTransport), new(atomic.Int64)}, p, n-1
				c.GossipInterval = 100 * time.Millisecond
			}))
			join(t, nodes[i], nodes[0])
		}
		time.Sleep(5 * time.Second)
		programs[0].queue.QueueBroadcast(message("hello"))
		time.Sleep(150 * time.Millisecond)
		heard := 0
		for _, p := range programs[1:] {
			if p.has("message hello") {
				heard++
			}
		}
		if heard < n-2 { // a ping may have taken one place
			t.Errorf("a round has brought a message to %d of %d members", heard, n-1)
		}
	})
}

// An anonymous transport does not say where packets come from. The messages of members say it, too.
type anonymous struct{ *MockTransport }

func (a anonymous) WriteTo(p []byte, addr string) (time.Time, error) {
	to, err := a.at(addr)
	if err == nil {
		select {
		case to.packets <- &Packet{Buf: p}:
		case <-to.life.Done():
		}
	}
	return time.Now(), err
}

func TestPacketsNeedNoSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := new(wire), newProgram("")
		hide := func(c *Config) {
			c.Transport, c.Delegate, c.DisableTcpPings = anonymous{c.Transport.(*MockTransport)}, p, true
		}
		a, b := w.start(t, "a", hide), w.start(t, "b", hide)
		join(t, b, a)
		if err := b.SendBestEffort(a.LocalNode(), []byte("hello")); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if a.NumMembers() != 2 || b.NumMembers() != 2 || !p.has("message hello") {
			t.Errorf("the members are %v and %v, and have heard %q", a.Members(), b.Members(), p.heard)
		}
	})
}

// A deaf transport has a host that takes connections and says nothing, as a machine that hangs.
type deaf struct{ *MockTransport }

const hanging = "127.0.0.9:9"

func (d deaf) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == hanging {
		ours, _ := net.Pipe()
		return ours, nil
	}
	return d.MockTransport.DialTimeout(addr, timeout)
}

// A stateless program has messages only.
type stateless struct{ *program }

func (stateless) LocalState(bool) []byte { return nil }

func TestMessagesDoNotWaitForASeedThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := new(wire), newProgram("")
		a := w.start(t, "a", func(c *Config) { c.Delegate = stateless{newProgram("")} })
		b := w.start(t, "b", func(c *Config) { c.Transport, c.Delegate = deaf{c.Transport.(*MockTransport)}, stateless{p} })
		joined := make(chan int)
		go func() {
			n, _ := b.Join([]string{a.LocalNode().Address(), hanging})
			joined <- n
		}()
		time.Sleep(b.config.TCPTimeout / 2)
		if err := a.SendReliable(b.LocalNode(), []byte("hello")); err != nil {
			t.Error(err)
		}
		if synctest.Wait(); !p.has("message hello") {
			t.Error("half way to the timeout, the program has not heard a message")
		}
		if n := <-joined; n != 1 {
			t.Errorf("%d nodes have answered, want 1", n)
		}
	})
}
