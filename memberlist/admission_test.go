package memberlist

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// forEachTiming runs a test on a network whose nodes have one of several timings.
func forEachTiming(t *testing.T, test func(l *lan, timing func(*Config))) {
	for name, probes := range map[string]struct{ interval, timeout time.Duration }{
		"Local":       {time.Second, 200 * time.Millisecond},
		"LAN":         {time.Second, 500 * time.Millisecond},
		"WAN":         {5 * time.Second, 3 * time.Second},
		"rare probes": {5 * time.Second, 500 * time.Millisecond},
		"slow probes": {time.Minute, 8 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(newLAN(t), func(c *Config) { c.ProbeInterval, c.ProbeTimeout = probes.interval, probes.timeout })
			})
		})
	}
}

func (l *lan) startCluster(size int, change func(*Config)) (nodes []*Memberlist) {
	for i := range size {
		nodes = append(nodes, l.start(fmt.Sprint("n", i), i, change))
		join(l.T, nodes[i], nodes[0])
	}
	time.Sleep(5 * time.Second)
	return nodes
}

func isHost(h *network.Host, i int) bool { return h.Addr.String() == hostAddr(i) }

func TestADeadMemberHoldsUpAJoinForOneTimeout(t *testing.T) {
	forEachTiming(t, func(l *lan, timing func(*Config)) {
		nodes := l.startCluster(3, timing)
		_ = nodes[2].Shutdown()
		m := l.start("new", 3, timing)
		began := time.Now()
		join(l.T, m, nodes[0])
		if took := time.Since(began); took > m.config.ProbeTimeout+50*time.Millisecond || m.NumMembers() != 3 {
			l.Errorf("Join has listed %d members in %v", m.NumMembers(), took)
		}
	})
}

const silentJoiner = "a joining node does not respond"

func TestTheSeedWarnsOfAnUnreachableJoiner(t *testing.T) {
	forEachTiming(t, func(l *lan, timing func(*Config)) {
		seed := l.startCluster(2, func(c *Config) {
			timing(c)
			c.DisableTcpPingsForNode = func(string) bool { return true }
		})[0]
		m := l.start("new", 2, timing)
		l.Break(network.Fault{Lose: 1, Only: network.Packets, Between: func(_, to *network.Host) bool { return isHost(to, 2) }})
		join(l.T, m, seed)
		time.Sleep(m.config.ProbeTimeout + 6*time.Second)
		if lines := l.logged(silentJoiner); len(lines) != 1 {
			l.Errorf("the log has %q", lines)
		}
	})
}

func TestADistantJoinerIsListedWithoutAWarning(t *testing.T) {
	forEachTiming(t, func(l *lan, timing func(*Config)) {
		nodes := l.startCluster(3, timing)
		const roundTrip = 900 * time.Millisecond
		l.Break(network.Fault{Latency: roundTrip / 2, Between: func(from, to *network.Host) bool { return isHost(from, 3) || isHost(to, 3) }})
		m := l.start("new", 3, timing)
		join(l.T, m, nodes[0])
		time.Sleep(2 * roundTrip)
		for _, n := range append(nodes, m) {
			if n.NumMembers() != 4 {
				l.Errorf("%s lists %d members", n.config.Name, n.NumMembers())
			}
		}
		time.Sleep(10 * time.Second)
		if lines := l.logged(silentJoiner); len(lines) > 0 {
			l.Errorf("the log has %q", lines)
		}
	})
}

// A lateRouter reaches only the seed, and the nodes that NotifyJoin has announced.
type lateRouter struct {
	Transport
	*program
	routes sync.Map
}

func (r *lateRouter) NotifyJoin(n *Node) { r.routes.Store(n.Address(), true) }

func (r *lateRouter) WriteTo(b []byte, to string) (time.Time, error) {
	if _, ok := r.routes.Load(to); !ok {
		return time.Now(), nil
	}
	return r.Transport.WriteTo(b, to)
}

func (r *lateRouter) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	if _, ok := r.routes.Load(to); !ok {
		return nil, errors.New("no route")
	}
	return r.Transport.DialTimeout(to, timeout)
}

func TestATransportMayLearnItsRoutesInNotifyJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(wire)
		var nodes []*Memberlist
		for i := range 4 {
			r := &lateRouter{program: newProgram("")}
			nodes = append(nodes, w.start(t, fmt.Sprint("n", i), func(c *Config) {
				r.Transport = c.Transport
				c.Transport, c.Events = r, r
			}))
			r.routes.Store(nodes[0].LocalNode().Address(), true)
			join(t, nodes[i], nodes[0])
		}
		time.Sleep(3 * time.Second)
		for range 30 {
			if !allList(nodes, 4) {
				t.Fatalf("the seed lists %v, and the last node %v", nodes[0].Members(), nodes[3].Members())
			}
			time.Sleep(time.Second)
		}
	})
}
