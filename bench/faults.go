package main

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A trouble is what members do in virtual time when packets are late, and when hosts stand still.
type trouble struct {
	packets, bytes [len(delays)]float64 // per node and second
	calledDead     float64              // of 1,000 live members, per day
}

// delays are how late packets are at most.
var delays = [...]time.Duration{200 * time.Millisecond, 400 * time.Millisecond}

func (r *trouble) measure(t *testing.T, start kind, size sizes) {
	c := newCluster(t, start, size.members)
	defer c.stop()
	for i, delay := range delays {
		c.delay(delay)
		r.packets[i], r.bytes[i] = c.traffic(time.Minute)
	}
	c.delay(0)
	c.Lose(.01)
	time.Sleep(time.Minute)
	for _, p := range []struct {
		lasts  time.Duration
		perDay float64 // among 1,000 members: each hour, month and year
	}{{time.Second, 24_000}, {6 * time.Second, 1000 * 12 / 365.}, {30 * time.Second, 1000 / 365.}} {
		for i := range size.pauses {
			if c.isCalledDead(i%size.members, p.lasts) {
				r.calledDead += p.perDay / float64(size.pauses)
			}
			until(t, time.Now(), c.all, func(m peer) bool { return m.known() == size.members })
			pause()
		}
	}
}

func (c *cluster) delay(most time.Duration) {
	for _, h := range c.hosts {
		h.delay.Store(int64(most))
	}
}

// isCalledDead lets a host stand still, and reports whether anybody stops listing it, then or in the next ten seconds.
func (c *cluster) isCalledDead(who int, lasts time.Duration) bool {
	c.Pause(name(who))
	time.AfterFunc(lasts, func() { c.Pause() })
	return c.isMissedWithin(who, lasts+10*time.Second)
}

// isMissedWithin lets some time pass, and reports whether any member has stopped listing one of them meanwhile.
func (c *cluster) isMissedWithin(who int, span time.Duration) (dead bool) {
	misses := func(m peer) bool { return !m.lists(name(who)) }
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		dead = dead || slices.ContainsFunc(c.all, misses)
	}
	return dead
}

func (b *bench) faultRows() {
	var troubles [2]trouble
	var rejected [2]int
	for i, start := range kinds {
		b.virtual(func(t *testing.T) { troubles[i].measure(t, start, b.size) })
		b.virtual(func(t *testing.T) { rejected[i] = measureRejects(t, start, b.size.pauses) })
	}
	b.figure("False positives per 1,000 members per day", plain, func(i int) float64 { return troubles[i].calledDead })
	b.emit(b.compare(fmt.Sprintf("False positives after %.0f s of firewall REJECT, %d members", rejectTime.Seconds(), rejectMembers),
		func(i int) float64 { return float64(rejected[i]) }, func(i int) string { return fmt.Sprintf("%d of %d", rejected[i], b.size.pauses) }))
	for j, delay := range delays {
		what := fmt.Sprintf("Delays up to %d ms: ", delay.Milliseconds())
		b.figure(what+"packets per node and second", plain, func(i int) float64 { return troubles[i].packets[j] })
		b.figure(what+"bytes per node and second", bytes, func(i int) float64 { return troubles[i].bytes[j] })
	}
}
