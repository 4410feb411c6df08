package main

import (
	"fmt"
	"slices"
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
type usage struct {
	packets, bytes, dials, cpu float64

	busiest float64 // the bytes if every member sent as many as the one that sends most; only during sets it
}

// during returns the usage while f runs, divided by units.
func (c *cluster) during(units float64, f func()) usage {
	before := c.usage()
	sentBefore := map[*host]int64{}
	for _, h := range c.hosts {
		sentBefore[h] = h.bytes.Load()
	}
	f()
	u := c.usage().minus(before, units)
	for _, h := range c.hosts {
		u.busiest = max(u.busiest, float64(h.bytes.Load()-sentBefore[h])*float64(len(c.all))/units)
	}
	return u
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
	return usage{
		packets: (u.packets - a.packets) / units, bytes: (u.bytes - a.bytes) / units,
		dials: (u.dials - a.dials) / units, cpu: (u.cpu - a.cpu) / units,
	}
}

// detect applies a fault to member i, which is not the seed, and returns the seconds until no other member lists it. It then restarts
// the member, so that the next fault meets a cluster of the same size.
func (c *cluster) detect(t *testing.T, start kind, i int, fault func(i int)) (took float64) {
	others := slices.Delete(slices.Clone(c.all), i, i+1)
	fault(i)
	took = until(t, time.Now(), others, func(m peer) bool { return !m.lists(name(i)) })
	c.crash(i)
	c.all[i].stop()
	pause()
	c.Heal()
	c.all[i] = c.add(t, start, i)
	until(t, time.Now(), c.all, func(m peer) bool { return m.known() == len(c.all) })
	time.Sleep(5 * time.Second) // until the gossip about the restart has ended
	pause()
	return took
}

// crash and loseHost are the faults for detect. They apply to a member that has not been restarted.
func (c *cluster) crash(i int)    { c.hosts[i].crash() }
func (c *cluster) loseHost(i int) { c.Split([]string{name(i)}) }
