package memberlist

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// expectLeave checks that a leave succeeds, and how long it takes.
func expectLeave(t *testing.T, m *Memberlist, want time.Duration) {
	t.Helper()
	began := time.Now()
	err := m.Leave(0)
	if took := time.Since(began); err != nil || (took-want).Abs() > 10*time.Millisecond {
		t.Errorf("Leave returns %v after %v, want nil after %v", err, took, want)
	}
}

func TestLeaveGivesASilentMemberOneGossipIntervalAfterTheFirstAck(t *testing.T) {
	for _, roundTrip := range []time.Duration{time.Millisecond, 300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			l.Break(network.Fault{Latency: roundTrip / 2})
			nodes := l.cluster("00000")
			expectLeave(t, nodes[0], roundTrip)
			time.Sleep(5 * time.Second)
			l.unplug(nodes[4])
			expectLeave(t, nodes[1], roundTrip+nodes[1].config.GossipInterval)
		})
	}
}

func TestThePauseOfLeaveEndsWithTheLastPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		a := l.start("a", 0, func(c *Config) { c.Delegate = talker{newProgram(""), time.Now().Add(time.Hour), 1} })
		b := l.start("b", 1, nil)
		join(t, b, a)
		time.Sleep(5 * time.Second)
		time.AfterFunc(100*time.Millisecond, func() { _ = b.Leave(0) })
		expectLeave(t, a, 100*time.Millisecond)
		time.Sleep(time.Second)
	})
}
