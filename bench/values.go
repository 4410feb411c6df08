package main

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// freshness records when each change of a value reaches each member. A change has arrived when the member sees it or a later one.
type freshness struct {
	mu        sync.Mutex             // guards what follows
	published map[string][]time.Time // by member and number of the change
	from, to  time.Time              // only changes in this interval count
	delays    []float64              // seconds
	pending   int                    // deliveries of the counted changes that have yet to happen
}

// valueSize is the size of a changing value, in bytes.
const valueSize = 20

// publish makes the next change at one of so many members.
func (f *freshness) publish(m peer, name string, members int) {
	f.mu.Lock()
	number := len(f.published[name])
	f.published[name] = append(f.published[name], time.Now())
	if f.counts(time.Now()) {
		f.pending += members - 1
	}
	f.mu.Unlock()
	m.publish(fmt.Sprintf("%0*d", valueSize, number))
}

func (f *freshness) counts(t time.Time) bool { return !t.Before(f.from) && t.Before(f.to) }

// watcher returns the callback of one member.
func (f *freshness) watcher() func(of, value string) {
	next := map[string]int{}
	return func(of, value string) {
		number, err := strconv.Atoi(value)
		f.mu.Lock()
		defer f.mu.Unlock()
		for ; err == nil && next[of] <= number; next[of]++ {
			if at := f.published[of][next[of]]; f.counts(at) {
				f.delays, f.pending = append(f.delays, time.Since(at).Seconds()), f.pending-1
			}
		}
	}
}

func (f *freshness) isComplete() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pending == 0
}

// changeValues lets each member change a value once per period, at a random phase. It measures for span after a warm-up, and keeps up
// the load until those changes have arrived everywhere. The usage is per node and second.
func changeValues(t *testing.T, start kind, members int, period, span time.Duration) (delays []float64, u usage) {
	warmUp := period // so that every member has a value
	c := newCluster(t, start, members)
	defer c.stop()
	time.Sleep(20 * time.Second) // until the joins have been gossiped
	f := &freshness{published: map[string][]time.Time{}, from: time.Now().Add(warmUp), to: time.Now().Add(warmUp + span)}
	var writers sync.WaitGroup
	done := make(chan struct{})
	for i, m := range c.all {
		m.watch(f.watcher())
		writers.Go(func() {
			for wait := rand.N(period); ; wait = period {
				select {
				case <-time.After(wait):
					f.publish(m, name(i), members)
				case <-done:
					return
				}
			}
		})
	}
	time.Sleep(warmUp)
	u = c.during(span.Seconds()*float64(members), func() { time.Sleep(span) })
	until(t, time.Now(), c.all, func(peer) bool { return f.isComplete() })
	close(done)
	writers.Wait()
	return f.delays, u
}

// valueRows prints the rows for steady change. TCP connections are so rare that they are shown only for a long run.
func (b *bench) valueRows(members int, span time.Duration, withDials bool) {
	var delays [2][]float64
	var usages [2]usage
	for i, start := range kinds {
		b.virtual(func(t *testing.T) { delays[i], usages[i] = changeValues(t, start, members, time.Second, span) })
	}
	what := fmt.Sprintf("Metadata, %d members, each 1 change/s: ", members)
	b.percentiles(what+"delay", func(i int) []float64 { return delays[i] })
	b.figure(what+"bytes per node per second", bytes, func(i int) float64 { return usages[i].bytes })
	b.figure(what+"packets per node per second", plain, func(i int) float64 { return usages[i].packets })
	b.figure(what+"CPU time per node per second", duration, func(i int) float64 { return usages[i].cpu })
	if withDials {
		b.figure(what+"TCP connections per node per second", plain, func(i int) float64 { return usages[i].dials })
	}
}

// changeRow prints what one change costs each member when changes seldom share a packet, including the idle traffic.
func (b *bench) changeRow() {
	const period = 10 * time.Second
	var delays []float64
	var u usage
	b.virtual(func(t *testing.T) { delays, u = changeValues(t, kinds[1], b.size.large, period, period/2) })
	perChange := u.bytes * period.Seconds() / float64(b.size.large)
	b.alone(fmt.Sprintf("Metadata, %d members, each 1 change in %v: bytes per member and change; delay, p50 / p99", b.size.large, period),
		bytes(perChange)+"; "+p50p99(delays))
}

// changeOneKey returns the usage per change of one key, in a cluster of four whose writer has published so many other keys.
func changeOneKey(t *testing.T, others int) usage {
	const changes = 200
	c := newCluster(t, kinds[1], 4)
	defer c.stop()
	for i := range others {
		if err := c.all[0].(ours).Set(fmt.Sprint("key-", i), strings.Repeat("x", 100)); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Minute)
	runtime.GC()
	return c.during(changes, func() {
		for i := range changes {
			value := fmt.Sprintf("%0100d", i)
			c.all[0].publish(value)
			time.Sleep(time.Second)
			until(t, time.Now(), c.all, func(m peer) bool { return m.reads(name(0)) == value })
		}
	})
}

func (b *bench) keyRows() {
	for _, others := range []int{0, b.size.table} {
		var u usage
		b.virtual(func(t *testing.T) { u = changeOneKey(t, others) })
		b.alone(fmt.Sprintf("One changed key beside %d others, 4 members: CPU time, bytes", others), duration(u.cpu)+", "+bytes(u.bytes))
	}
}
