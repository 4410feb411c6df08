package memberlist

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// In Kubernetes, the address of a dead pod soon belongs to another pod. That may be a member of
// another cluster, which has no label either.
func TestClustersStayApartWhenAnAddressIsUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(wire)
		a, b, c := w.start(t, "a", nil), w.start(t, "b", nil), w.start(t, "c", nil)
		join(t, b, a)
		join(t, c, a)
		time.Sleep(time.Second)
		old := b.config.Transport.(*MockTransport).addr
		_ = b.Shutdown()
		time.Sleep(time.Minute)
		if a.NumMembers() != 2 {
			t.Fatalf("b is dead, and a has %v", a.Members())
		}
		other := w.start(t, "other", func(c *Config) {
			again := c.Transport.(*MockTransport)
			again.addr = old
			w.hosts[old.String()] = again
		})
		time.Sleep(time.Hour)
		if n := other.NumMembers(); n != 1 {
			t.Errorf("two clusters have become one: %v", other.Members())
		}
	})
}

// Two StatefulSets in different namespaces have the same pod names.
func TestClustersStayApartWhenANameAndItsAddressAreUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, ours, theirs := newLAN(t), newProgram("ours"), newProgram("theirs")
		a, failed := l.start("pod-0", 0, ours.attach), l.start("pod-2", 2, nil)
		join(t, failed, a)
		join(t, l.start("pod-1", 1, nil), a)
		time.Sleep(5 * time.Second)
		_ = failed.Shutdown()
		time.Sleep(20 * time.Second)
		heir := l.start("pod-2", 2, theirs.attach)
		join(t, heir, l.start("pod-0", 10, nil))
		time.Sleep(2 * time.Minute)
		if a.NumMembers() != 2 || heir.NumMembers() != 2 || len(l.logged("name conflict")) > 0 {
			t.Errorf("the clusters have merged: %v and %v", a.Members(), heir.Members())
		}
		if ours.has("state of theirs, join false") || theirs.has("state of ours, join false") {
			t.Error("the applications have exchanged their state")
		}
		if len(l.logged("set Config.Label")) == 0 {
			t.Error("no node has warned")
		}
	})
}

func TestAMemberThatRestartsWithoutJoiningIsFoundAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		nodes := l.cluster("000")
		crashLast(t, nodes)
		again := l.member(2, "0", nil)
		eventually(t, "it is a member again", func() bool { return again.NumMembers() == 3 && nodes[0].NumMembers() == 3 })
	})
}

// A breakable transport reaches only its own side while the network is cut.
type breakable struct {
	*MockTransport
	cut *atomic.Bool
}

func (b breakable) reaches(addr string) bool {
	to, _ := netip.ParseAddrPort(addr)
	return !b.cut.Load() || int(to.Port())%2 == b.addr.Port%2
}

func (b breakable) WriteTo(p []byte, addr string) (time.Time, error) {
	if !b.reaches(addr) {
		return time.Now(), nil
	}
	return b.MockTransport.WriteTo(p, addr)
}

func (b breakable) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if !b.reaches(addr) {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	return b.MockTransport.DialTimeout(addr, timeout)
}

func TestHalvesOfAClusterFindEachOtherAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		var nodes []*Memberlist
		w := new(wire)
		for i := range 8 {
			m := w.start(t, fmt.Sprint("n", i), func(c *Config) { c.Transport = breakable{c.Transport.(*MockTransport), &cut} })
			nodes = append(nodes, m)
			join(t, m, nodes[0])
		}
		knows := func(n int) func() bool {
			return func() bool {
				return !slices.ContainsFunc(nodes, func(m *Memberlist) bool { return m.NumMembers() != n })
			}
		}
		eventually(t, "all know each other", knows(8))
		cut.Store(true)
		time.Sleep(time.Minute)
		if !knows(4)() {
			t.Fatalf("after a minute, %v knows %v", nodes[0].LocalNode(), nodes[0].Members())
		}
		cut.Store(false)
		mended := time.Now()
		eventually(t, "the halves know each other", knows(8))
		t.Logf("healed after %v", time.Since(mended))
	})
}

// A relay passes on what it has not heard yet, as the programs of serf and dskit do.
type relay struct{ *program }

func (r relay) NotifyMsg(b []byte) {
	if !r.has("message " + string(b)) {
		r.program.NotifyMsg(b)
		r.queue.QueueBroadcast(message(b))
	}
}

// To serf, a member that leaves has failed if its goodbye has not come before.
func TestADepartureDoesNotOvertakeMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []*Memberlist
		var programs []*program
		w := new(wire)
		for i := range 64 {
			p := &program{queue: TransmitLimitedQueue{RetransmitMult: 4, NumNodes: func() int { return 64 }}}
			programs = append(programs, p)
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.Delegate, c.Events, c.GossipInterval, c.RetransmitMult = relay{p}, p, 200*time.Millisecond, 4
			}))
			join(t, nodes[i], nodes[0])
		}
		time.Sleep(5 * time.Second)
		late := 0
		for i, m := range nodes[:8] {
			bye, left := message(fmt.Sprint("bye ", i)), fmt.Sprintf("n%d left", i)
			programs[i].queue.QueueBroadcast(bye)
			eventually(t, "the goodbye is sent", func() bool { return programs[i].queue.NumQueued() == 0 })
			if err := m.Leave(time.Minute); err != nil {
				t.Error(err)
			}
			for _, p := range programs[i+1:] {
				eventually(t, "all hear that it has left", func() bool { return p.has(left) })
				p.mu.Lock()
				if at := slices.Index(p.heard, "message "+string(bye)); at < 0 || at > slices.Index(p.heard, left) {
					late++
				}
				p.mu.Unlock()
			}
		}
		if late > 5 { // of 476
			t.Errorf("%d programs have heard of a departure before the goodbye", late)
		}
	})
}

// In Consul's tests, servers probe ten times as often as their clients.
func TestSlowMembersKnowADeathWhenAQuickOneDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(wire)
		var nodes []*Memberlist
		for i := range 3 {
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult, c.GossipInterval = time.Second, 200*time.Millisecond, 4, 100*time.Millisecond
				if i == 0 {
					c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 100*time.Millisecond, 50*time.Millisecond, 2
				}
			}))
			join(t, nodes[i], nodes[0])
		}
		time.Sleep(time.Second)
		_ = nodes[2].Shutdown()
		died := time.Now()
		eventually(t, "the other client knows", func() bool { return nodes[1].NumMembers() == 2 })
		if took := time.Since(died); took > time.Second {
			t.Errorf("it knows after %v", took)
		}
	})
}
