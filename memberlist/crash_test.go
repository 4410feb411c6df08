package memberlist

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/transport/network"
)

// member starts node i with the given value of the environment variable, and joins it to seed unless that is nil.
func (l *lan) member(i int, value string, seed *Memberlist) *Memberlist {
	l.Helper()
	l.Setenv(fastCrashDetection, value)
	m := l.start(fmt.Sprint("n", i), i, nil)
	if seed != nil {
		join(l.T, m, seed)
	}
	return m
}

// cluster starts one node for each character of values, and lets them settle.
func (l *lan) cluster(values string) []*Memberlist {
	l.Helper()
	nodes := []*Memberlist{l.member(0, values[:1], nil)}
	for i := 1; i < len(values); i++ {
		nodes = append(nodes, l.member(i, values[i:i+1], nodes[0]))
	}
	time.Sleep(15 * time.Second)
	return nodes
}

// crashLast stops the last node without a leave, and returns how long the others take to remove it.
func crashLast(t *testing.T, nodes []*Memberlist) time.Duration {
	t.Helper()
	others, began := nodes[:len(nodes)-1], time.Now()
	_ = nodes[len(others)].Shutdown()
	eventually(t, "all have detected the crash", func() bool {
		return !slices.ContainsFunc(others, func(m *Memberlist) bool { return m.NumMembers() != len(others) })
	})
	return time.Since(began)
}

func TestCrashDetectionLatency(t *testing.T) {
	for _, c := range []struct {
		name, values string
		least, most  time.Duration
	}{
		{"on everywhere", "11111111", 0, 300 * time.Millisecond},
		{"off everywhere", "00000", 3 * time.Second, 20 * time.Second},
		{"on in half of the cluster", "01010101", 0, 3 * time.Second},
		{"off on the node that crashes", "11110", 3 * time.Second, 20 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if took := crashLast(t, newLAN(t).cluster(c.values)); took < c.least || took > c.most {
					t.Errorf("the crash took %v to detect, want %v to %v", took, c.least, c.most)
				}
			})
		})
	}
}

func TestACrashAfterAQuickRestartIsDetectedFast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		nodes := l.cluster("11111")
		for _, down := range []time.Duration{0, 50 * time.Millisecond, time.Second} {
			_ = nodes[4].Shutdown()
			time.Sleep(down)
			nodes[4] = l.member(4, "1", nodes[0])
			time.Sleep(15 * time.Second)
			if n := nodes[1].NumMembers(); n != 5 {
				t.Fatalf("%d members after a restart of %v", n, down)
			}
		}
		if took := crashLast(t, nodes); took > 300*time.Millisecond {
			t.Errorf("the crash took %v to detect", took)
		}
	})
}

// The last node is rolled back in place, so its peers have to notice that it no longer keeps idle connections.
func TestNodesWithoutFastCrashDetectionGetNoExtraConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		nodes := l.cluster("01111")
		_ = nodes[4].Shutdown()
		nodes[4] = l.member(4, "0", nodes[1])
		time.Sleep(10 * time.Second)
		accepted := func() uint64 {
			return nodes[0].engine.Traffic().StreamsAccepted + nodes[4].engine.Traffic().StreamsAccepted
		}
		before := accepted()
		time.Sleep(25 * time.Second)
		if n := accepted() - before; n > 2*uint64(len(nodes)) { // each node starts at most two push-pulls
			t.Errorf("they accepted %d connections", n)
		}
	})
}

func TestAFirewallThatRejectsBrieflyCausesNoFalsePositive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		l.cluster("11111")
		toLast := func(_, to *network.Host) bool { return to.Addr.String() == hostAddr(4) }
		mendTCP := l.Break(network.Fault{Between: toLast, Refuse: true})
		mendUDP := l.Break(network.Fault{Between: toLast, Only: network.Packets, Lose: 1})
		time.Sleep(3 * time.Second)
		mendTCP()
		mendUDP()
		time.Sleep(10 * time.Second)
		if lines := l.logged("member failed"); len(lines) > 0 {
			t.Error(lines)
		}
	})
}

func TestFastCrashDetectionNeedsDirectTCPConnections(t *testing.T) {
	for field, change := range map[string]func(*Config){
		"Transport":              func(c *Config) { c.Transport = new(MockNetwork).NewTransport("a") },
		"DisableTcpPings":        func(c *Config) { c.DisableTcpPings = true },
		"DisableTcpPingsForNode": func(c *Config) { c.DisableTcpPingsForNode = func(string) bool { return false } },
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Setenv(fastCrashDetection, "true")
			l := newLAN(t)
			m := l.start("a", 0, change)
			if warned := l.logged("[WARN]"); len(warned) != 1 || !strings.Contains(warned[0], "Config."+field+" ") {
				t.Errorf("%s: the log has %q", field, warned)
			}
			m.engine.Read(func(_ time.Duration, n *node.Node) {
				if n.Protocol().DetectCrashes {
					t.Errorf("it is on despite %s", field)
				}
			})
		})
	}
}

func TestAnInvalidValueOfTheVariableIsAnError(t *testing.T) {
	t.Setenv(fastCrashDetection, "yes please")
	c := DefaultLocalConfig()
	c.BindAddr, c.BindPort = "127.0.0.1", 0
	if _, err := Create(c); err == nil || !strings.Contains(err.Error(), `NEKTON_FAST_CRASH_DETECTION is "yes please", want 1 or 0`) {
		t.Errorf("Create returned %v", err)
	}
}
