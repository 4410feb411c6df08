package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// An episode is what a cluster needs to get over one event.
type episode struct {
	took float64 // seconds until all members list exactly those that they can reach
	usage
	note string
}

func (e episode) String() string {
	if e == (episode{}) {
		return "–"
	}
	return fmt.Sprintf("%s; %s; %s; %s%s", duration(e.took), bytes(e.bytes), plain(e.dials), duration(e.cpu), e.note)
}

// growth holds the episodes of one cluster, in the order in which they happen.
type growth struct{ start, join, restart, third, heal episode }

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
	g.join.note = fmt.Sprintf("; %d", c.hosts[members].accepts.Load())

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
		g.heal = c.heal(t)
	}
	return g
}

// heal ends a partition once the gossip about it has ended on both sides.
func (c *cluster) heal(t *testing.T) episode {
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
	e.note = "; " + plain(suspicions()-before)
	return e
}

// medianEpisode returns one kind of episode from the run in which it took the median time.
func medianEpisode(runs []growth, of func(growth) episode) episode {
	if len(runs) == 0 {
		return episode{}
	}
	byTime := func(a, b growth) int { return cmp.Compare(of(a).took, of(b).took) }
	return of(slices.SortedFunc(slices.Values(runs), byTime)[len(runs)/2])
}

// growthRows prints the episodes for each size. memberlist takes much CPU time, so it runs only in small clusters. Its times vary
// widely, so both libraries run several times there.
func (b *bench) growthRows() {
	for _, text := range strings.Split(b.size.growth, ",") {
		members, err := strconv.Atoi(text)
		if err != nil || members < 2*restarts {
			b.Fatalf("-sizes: %q is not a number of at least %d members", text, 2*restarts)
		}
		var g [2][]growth
		runs := [2]int{b.size.runs, b.size.runs}
		if members > wave {
			runs = [2]int{0, 1}
		}
		for i, start := range kinds {
			for range runs[i] {
				b.virtual(func(t *testing.T) { g[i] = append(g[i], measureGrowth(t, start, members)) })
			}
		}
		for _, row := range []struct {
			what string
			of   func(growth) episode
		}{
			{"mass start", func(g growth) episode { return g.start }},
			{"one join (last: connections to the joiner)", func(g growth) episode { return g.join }},
			{"rolling restart, per restart", func(g growth) episode { return g.restart }},
			{"a third is cut off, until both sides agree", func(g growth) episode { return g.third }},
			{"the partition heals (last: suspicions)", func(g growth) episode { return g.heal }},
		} {
			fmt.Fprintf(b.out, "| %d members: %s | %v | %v |\n", members, row.what, medianEpisode(g[0], row.of), medianEpisode(g[1], row.of))
		}
	}
}
