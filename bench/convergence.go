package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A life is what members live through in virtual time: they join, rest, publish values and crash.
// All times are in seconds.
type life struct {
	values, deaths []float64
	losses         []float64 // of hosts
	packets, bytes []float64 // per node and second
}

const (
	changes = 8 // values that are published, members that crash, and hosts that fail
	calm    = 2 * time.Minute
)

func (l *life) live(t *testing.T, start kind, members int) {
	c := newCluster(t, start, members)
	defer c.stop()

	packets, bytes := c.traffic(calm)
	l.packets, l.bytes = append(l.packets, packets), append(l.bytes, bytes)

	l.values = append(l.values, changeOneByOne(t, c.all)...)
	for i := range min(changes, (members-1)/2) {
		l.deaths = append(l.deaths, c.detect(t, start, 2*i+1, c.crash))
		l.losses = append(l.losses, c.detect(t, start, 2*i+2, c.loseHost))
	}
}

// changeOneByOne returns how long single changes take to reach all members.
func changeOneByOne(t *testing.T, all []peer) (took []float64) {
	for i := range changes {
		value, began := fmt.Sprint("value ", i), time.Now()
		all[i].publish(value)
		others := slices.Delete(slices.Clone(all), i, i+1)
		took = append(took, until(t, began, others, func(m peer) bool { return m.reads(name(i)) == value }))
		pause()
	}
	return took
}

// pause lets all calm down, and ends at a random moment of a protocol period.
func pause() { time.Sleep(3*time.Second + rand.N(time.Second)) }

// until waits until something holds of all members, and returns how many seconds that took.
func until[M any](t *testing.T, began time.Time, all []M, holds func(M) bool) float64 {
	first := 0 // the member that was behind last time, so that a large cluster is seldom searched whole
	for {
		behind := slices.IndexFunc(slices.Concat(all[first:], all[:first]), func(m M) bool { return !holds(m) })
		if behind < 0 {
			break
		}
		first = (first + behind) % len(all)
		if time.Since(began) > 5*time.Minute {
			t.Error("the cluster did not converge within five minutes")
			break
		}
		time.Sleep(time.Millisecond)
	}
	return time.Since(began).Seconds()
}

func sent(hosts []*host) (packets, bytes float64) {
	for _, h := range hosts {
		packets += float64(h.packets.Load())
		bytes += float64(h.bytes.Load())
	}
	return packets, bytes
}

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return all[len(all)/2]
}

func (b *bench) convergenceRows() {
	var lives [2]life
	for i, start := range kinds {
		for range b.size.runs {
			b.virtual(func(t *testing.T) { lives[i].live(t, start, b.size.members) })
		}
	}
	b.times("All member lists show a process crash", func(i int) []float64 { return lives[i].deaths })
	b.times("All member lists show a host failure", func(i int) []float64 { return lives[i].losses })
	b.times("One metadata change reaches every node", func(i int) []float64 { return lives[i].values })
	b.figure("Idle: packets per node and second", plain, func(i int) float64 { return median(lives[i].packets) })
	b.figure("Idle: bytes per node and second", bytes, func(i int) float64 { return median(lives[i].bytes) })
}
