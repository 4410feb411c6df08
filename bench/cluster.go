package main

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// A cluster is members of one library on a network in memory, in virtual time.
type cluster struct {
	nektontest.Network
	firewall firewall
	hosts    []*host
	all      []peer
	joined   float64 // how long it took until all knew all. Seconds
}

func name(i int) string { return fmt.Sprint("node-", i) }

// wave is how many members start at once. A seed of memberlist rejects more than 128 concurrent joins.
const wave = 100

// newCluster starts one member, and then all others in waves. It returns when all know all.
func newCluster(t *testing.T, start kind, members int) *cluster {
	c := &cluster{hosts: make([]*host, members), all: make([]peer, members)}
	begin := func(i int, seed string) (addr string) {
		var err error
		if c.all[i], addr, err = start(name(i), c.hosts[i], seed); err != nil {
			t.Errorf("%s: %v", name(i), err)
		}
		return addr
	}
	for i := range c.hosts {
		c.hosts[i] = &host{Network: c.Host(name(i)), firewall: &c.firewall}
	}
	seed := begin(0, "")
	time.Sleep(time.Second)
	began := time.Now()
	var starting sync.WaitGroup
	for i := range members - 1 {
		starting.Go(func() { begin(i+1, seed) })
		if (i+1)%wave == 0 {
			starting.Wait()
		}
	}
	if starting.Wait(); t.Failed() {
		c.stop()
		t.FailNow()
	}
	for _, m := range c.all[1:] {
		if list, ok := m.(*theirs); ok && members > wave { // its own push-pulls would take minutes to fill the gaps
			if _, err := list.Join([]string{seed}); err != nil {
				t.Error(err)
			}
		}
	}
	c.joined = until(t, began, c.all, func(m peer) bool { return m.known() == members })
	return c
}

func (c *cluster) stop() {
	for _, m := range c.all {
		if m != nil {
			m.stop()
		}
	}
	time.Sleep(time.Minute) // in which probes of memberlist end
}

// traffic lets members get used to the network for a time, and returns what they send in as much time again, per node and second.
func (c *cluster) traffic(span time.Duration) (packets, bytes float64) {
	time.Sleep(span)
	packets, bytes = sent(c.hosts)
	time.Sleep(span)
	morePackets, moreBytes := sent(c.hosts)
	units := span.Seconds() * float64(len(c.hosts))
	return (morePackets - packets) / units, (moreBytes - bytes) / units
}

// usage is the traffic of a cluster, and the CPU time of this process in seconds.
type usage struct{ packets, bytes, dials, cpu float64 }

// during returns the usage while f runs, divided by units.
func (c *cluster) during(units float64, f func()) usage {
	before := c.usage()
	f()
	return c.usage().minus(before, units)
}

// usage returns the usage so far.
func (c *cluster) usage() (u usage) {
	u.packets, u.bytes = sent(c.hosts)
	u.cpu, _ = used()
	for _, h := range c.hosts {
		u.dials += float64(h.dials.Load())
	}
	return u
}

// minus returns the usage since an earlier one, divided by units.
func (u usage) minus(a usage, units float64) usage {
	return usage{(u.packets - a.packets) / units, (u.bytes - a.bytes) / units, (u.dials - a.dials) / units, (u.cpu - a.cpu) / units}
}

// loseHosts takes hosts away one after the other, after the first ones, which are gone. It returns how many seconds it took each time
// until all knew it.
func (c *cluster) loseHosts(t *testing.T, gone int) (took []float64) {
	var lost []string
	for i := gone; i < min(gone+changes, len(c.all)-2); i++ {
		lost = append(lost, name(i))
		c.Split(lost) // they are away from all others
		took = append(took, until(t, time.Now(), c.all[i+1:], func(m peer) bool { return m.known() == len(c.all)-i-1 }))
		pause()
	}
	return took
}
