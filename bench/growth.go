package main

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

// An episode is what a cluster needs to get over one event.
type episode struct {
	took float64 // seconds until all members list exactly those that they can reach
	usage
}

// growth holds the episodes of one cluster, in the order in which they happen.
type growth struct {
	start, join, restart, third, heal episode

	toJoiner   float64 // connections that the joiner has accepted
	suspicions float64 // per member, while the partition heals
}

const (
	aftermath = 2 * time.Second // how long the cost of an event is still counted after the lists agree
	restarts  = 3
)

// settle runs an event, and measures until the members that it returns list as many as they are. The usage is per member.
func (c *cluster) settle(t *testing.T, members int, event func() []peer) (e episode) {
	e.usage = c.during(float64(members), func() {
		began, all := time.Now(), event()
		e.took = until(t, began, all, func(m peer) bool { return m.known() == len(all) })
		time.Sleep(aftermath)
	})
	return e
}

// add starts member i on a new host, which has the address of its predecessor, if there is one.
func (c *cluster) add(t *testing.T, start kind, i int) peer {
	h := &host{Network: c.Host(name(i)), firewall: &c.firewall}
	c.hosts = append(c.hosts, h)
	m, _, err := start(name(i), h, c.hosts[0].addr)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// measureGrowth takes a cluster through the episodes. memberlist does not heal partitions, so it skips that one.
func measureGrowth(t *testing.T, start kind, members int) (g growth) {
	cpu, _ := used()
	c := newCluster(t, start, members)
	defer c.stop()
	time.Sleep(aftermath)
	g.start = episode{took: c.joined, usage: c.usage().minus(usage{cpu: cpu}, float64(members))}
	time.Sleep(10 * time.Second) // until the gossip about the start has ended

	g.join = c.settle(t, members, func() []peer {
		c.all = append(c.all, c.add(t, start, members))
		return c.all
	})
	g.toJoiner = float64(c.hosts[members].accepts.Load())

	g.restart = c.settle(t, members*restarts, func() []peer {
		for i := 1; i <= restarts; i++ {
			c.all[i].leave()
			time.Sleep(time.Second / 2)
			c.all[i] = c.add(t, start, i)
			until(t, time.Now(), c.all, func(m peer) bool { return m.known() == len(c.all) })
		}
		return c.all
	})
	g.restart.took = g.restart.took/restarts - 0.5

	split := len(c.all) - len(c.all)/3
	var zone []string
	for i := split; i < len(c.all); i++ {
		zone = append(zone, name(i))
	}
	g.third = c.settle(t, len(c.all), func() []peer {
		c.Split(zone)
		minority := c.all[split:]
		until(t, time.Now(), minority, func(m peer) bool { return m.known() == len(minority) })
		return c.all[:split]
	})
	if _, ok := c.all[0].(ours); ok {
		g.heal, g.suspicions = c.heal(t)
	}
	return g
}

// heal ends a partition once the gossip about it has ended on both sides. It also returns the suspicions per member.
func (c *cluster) heal(t *testing.T) (episode, float64) {
	time.Sleep(30 * time.Second)
	suspicions := func() (sum float64) {
		for _, m := range c.all {
			sum += float64(m.(ours).Stats().FalseAlarms)
		}
		return sum / float64(len(c.all))
	}
	before := suspicions()
	e := c.settle(t, len(c.all), func() []peer {
		c.Heal()
		return c.all
	})
	return e, suspicions() - before
}

func (b *bench) growthRows() {
	if b.growth == "" {
		b.growthRowsOf("{growth}", b.size.growth, b.size.runs)
		return
	}
	for text := range strings.SplitSeq(b.growth, ",") {
		members, err := strconv.Atoi(text)
		if err != nil || members < 2*restarts {
			b.Fatalf("-sizes: %q is not a number of at least %d members", text, 2*restarts)
		}
		b.growthRowsOf(withCommas(members), members, 1)
	}
}

// growthRowsOf emits the median of each figure. memberlist takes much CPU time, so it runs only in small clusters.
func (b *bench) growthRowsOf(label string, members, count int) {
	var runs [2][]growth
	for i, start := range kinds {
		if i == 0 && members > wave {
			continue
		}
		for range count {
			b.virtual(func(t *testing.T) { runs[i] = append(runs[i], measureGrowth(t, start, members)) })
		}
	}
	row := func(what string, show func(float64) string, of func(growth) float64) {
		middle := func(i int) float64 {
			var all []float64
			for _, g := range runs[i] {
				all = append(all, of(g))
			}
			return median(all)
		}
		if len(runs[0]) == 0 {
			b.alone(what, show(middle(1)))
		} else {
			b.figure(what, show, middle)
		}
	}
	episodeRows := func(what string, of func(growth) episode) {
		row(what+": time", duration, func(g growth) float64 { return of(g).took })
		row(what+": bytes per member", bytes, func(g growth) float64 { return of(g).bytes })
		row(what+": TCP connections per member", plain, func(g growth) float64 { return of(g).dials })
		row(what+": CPU time per member", duration, func(g growth) float64 { return of(g).cpu })
	}
	episodeRows("Mass start of "+label, func(g growth) episode { return g.start })
	episodeRows("One join to "+label, func(g growth) episode { return g.join })
	row("One join to "+label+": connections to the joiner", plain, func(g growth) float64 { return g.toJoiner })
	episodeRows("One restart among "+label, func(g growth) episode { return g.restart })
	episodeRows("A third of "+label+" is cut off, until both sides agree", func(g growth) episode { return g.third })

	runs[0] = nil // memberlist does not heal partitions
	episodeRows("A partition of "+label+" heals", func(g growth) episode { return g.heal })
	row("A partition of "+label+" heals: suspicions per member", plain, func(g growth) float64 { return g.suspicions })
}
