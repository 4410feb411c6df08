package memberlist

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeparturesLeaveThePushPull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		a := l.cluster("00")[0]
		idleBytes := func() uint64 {
			time.Sleep(2 * time.Minute)
			before := a.engine.SentOnStreams()
			time.Sleep(2 * time.Minute)
			return a.engine.SentOnStreams() - before
		}
		before := idleBytes()
		for i := range 20 {
			m := l.start(rand.Text(), 2+i, nil)
			join(t, m, a)
			if i%2 == 0 {
				_ = m.Leave(time.Second)
			}
			_ = m.Shutdown()
		}
		if after := idleBytes(); after > before*3/2 {
			t.Errorf("idle TCP traffic is %d bytes, and was %d before the departures", after, before)
		}
	})
}

// Each side keeps one of its old members, so only old tombstones show that the sides are one cluster.
func TestAPartitionOfHoursHealsWithoutItsDepartedMembers(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		nodes := l.cluster("0000")
		mend := l.Cut(func(from, to netip.AddrPort) bool { return from.Addr().As4()[3]%2 != to.Addr().As4()[3]%2 })
		time.Sleep(time.Minute)
		for side := range 2 {
			heir := l.start(fmt.Sprint("heir", side), 4+side, nil)
			join(t, heir, nodes[side])
			_ = nodes[2+side].Leave(time.Second)
			_ = nodes[2+side].Shutdown()
			nodes[2+side] = heir
		}
		time.Sleep(3 * time.Hour)
		mend()
		time.Sleep(time.Minute)
		for _, m := range nodes {
			missesOne := slices.ContainsFunc(nodes, func(o *Memberlist) bool { return !m.lists(o.config.Name) })
			if missesOne || m.NumMembers() != len(nodes) {
				t.Errorf("%v lists %v", m.LocalNode(), m.Members())
			}
		}
	})
}

func TestAPeerThatHasMissedAnOldLeaveLearnsOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, p := newLAN(t), newProgram("")
		withoutProbes := func(c *Config) { c.ProbeInterval = 0 }
		a, b, gone := l.start("a", 0, withoutProbes), l.start("b", 1, withoutProbes), l.start("gone", 2, withoutProbes)
		away := l.start("away", 3, func(c *Config) { c.ProbeInterval, c.Events = 0, p })
		join(t, a, b, gone, away)
		time.Sleep(time.Minute)
		mend := l.Cut(func(from, to netip.AddrPort) bool { return from.String() == hostAddr(3) || to.String() == hostAddr(3) })
		_ = gone.Leave(time.Second)
		_ = gone.Shutdown()
		time.Sleep(5 * time.Minute)
		mend()
		join(t, away, a)
		if !p.has("gone left") || a.lists("gone") {
			t.Errorf("the peer lists %v, and its partner %v", away.Members(), a.Members())
		}
	})
}
