package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// freshness records when each change of a value reaches each member. A change has arrived when the member sees it or a later one.
type freshness struct {
	load churn

	mu        sync.Mutex             // guards what follows
	published map[string][]time.Time // by member and number of the change
	from, to  time.Time              // only changes in this interval count
	delays    []float64              // seconds
	skipped   int                    // of the deliveries in delays, those that came only as a later version
	pending   int                    // deliveries of the counted changes that have yet to happen
	seen      []map[string]int       // for each watcher, how many changes of each member have arrived
	oldest    []float64              // the age of the oldest copy anywhere, sampled every second
}

// valueSize is the size of a small value, in bytes.
const valueSize = 20

// numberedValue returns a value of a size that begins with a number. Random hexadecimal digits follow, which compress as IDs do.
func numberedValue(number, size int) string {
	value := fmt.Appendf(nil, "%d ", number)
	for len(value) < size {
		value = strconv.AppendUint(value, rand.Uint64(), 16)
	}
	return string(value[:size])
}

// A churn is a load in which each member rewrites one value once per period, at a random phase.
type churn struct {
	members      int
	size         int // of the value, in bytes
	period, span time.Duration
	roundTrip    time.Duration            // if set, that of UDP and of TCP, which otherwise has no latency
	loss         float64                  // the share of UDP packets that are lost
	idle         time.Duration            // a further wait before the load begins
	warmUp       time.Duration            // at least one period, so that every member has a value
	rename       func(name string) string // if set, it gives the members other names
}

func (c churn) memberName(host string) string {
	if c.rename == nil {
		return host
	}
	return c.rename(host)
}

func newFreshness(load churn, warmUp time.Duration) *freshness {
	from := time.Now().Add(warmUp)
	return &freshness{load: load, published: map[string][]time.Time{}, from: from, to: from.Add(load.span)}
}

// repeat calls do for each member once per period, at a random phase.
func repeat(members int, period time.Duration, do func(i int)) (stop func()) {
	var loops sync.WaitGroup
	done := make(chan struct{})
	for i := range members {
		loops.Go(func() {
			for wait := rand.N(period); ; wait = period {
				select {
				case <-time.After(wait):
					do(i)
				case <-done:
					return
				}
			}
		})
	}
	return func() {
		close(done)
		loops.Wait()
	}
}

func (f *freshness) keepPublishing(publish func(i int, value string)) (stop func()) {
	return repeat(f.load.members, f.load.period, func(i int) { publish(i, f.nextValue(f.load.memberName(name(i)))) })
}

// nextValue records a change of a member.
func (f *freshness) nextValue(name string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	number := len(f.published[name])
	now := time.Now()
	f.published[name] = append(f.published[name], now)
	if f.counts(now) {
		f.pending += f.load.members - 1
	}
	return numberedValue(number, f.load.size)
}

// age returns how long ago a member has published its value with a number.
func (f *freshness) age(name string, number int) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Since(f.published[name][number])
}

func (f *freshness) counts(t time.Time) bool { return !t.Before(f.from) && t.Before(f.to) }

// watcher returns the callback of one member.
func (f *freshness) watcher() func(of, value string) {
	next := map[string]int{}
	f.seen = append(f.seen, next)
	return func(of, value string) {
		digits, _, _ := strings.Cut(value, " ")
		number, err := strconv.Atoi(digits)
		f.mu.Lock()
		defer f.mu.Unlock()
		for ; err == nil && next[of] <= number; next[of]++ {
			if at := f.published[of][next[of]]; f.counts(at) {
				f.delays, f.pending = append(f.delays, time.Since(at).Seconds()), f.pending-1
				if next[of] < number {
					f.skipped++
				}
			}
		}
	}
}

// sampleOldest notes the age of the oldest copy. A value that has never arrived is as old as its first version.
func (f *freshness) sampleOldest() {
	f.mu.Lock()
	defer f.mu.Unlock()
	var oldest time.Duration
	for i, seen := range f.seen {
		self := f.load.memberName(name(i))
		for of, times := range f.published {
			if of != self {
				oldest = max(oldest, time.Since(times[max(seen[of]-1, 0)]))
			}
		}
	}
	f.oldest = append(f.oldest, oldest.Seconds())
}

// delivered returns the share of the versions that the members have seen.
func (f *freshness) delivered() float64 { return 1 - float64(f.skipped)/float64(len(f.delays)) }

// isP99Final reports whether over 99% of all deliveries were quicker than any pending one can be.
func (f *freshness) isP99Final() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	waited := time.Since(f.to).Seconds()
	quicker := 0
	for _, delay := range f.delays {
		if delay <= waited {
			quicker++
		}
	}
	return quicker > (len(f.delays)+f.pending)*99/100
}

// finish waits until the percentiles are known. The last deliveries can take minutes, and count as skipped: their versions are
// outdated by then.
func (f *freshness) finish(t *testing.T) {
	for isFinal := false; !isFinal; isFinal = f.isP99Final() {
		if time.Since(f.to) > 5*time.Minute {
			t.Error("1% of the changes have not arrived within five minutes")
			break
		}
		time.Sleep(time.Second)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.delays = append(f.delays, slices.Repeat([]float64{math.Inf(1)}, f.pending)...)
	f.skipped += f.pending
	f.to = f.from // no further delivery counts
}

// changeValues measures a load for its span, after a warm-up, and keeps it up while those changes arrive. The usage is
// per node and second.
func changeValues(t *testing.T, start kind, load churn) (f *freshness, u usage) {
	warmUp := max(load.period, load.warmUp)
	renamed := func(name string, h *host, seed string) (peer, string, error) {
		return start(load.memberName(name), h, seed)
	}
	c := newCluster(t, renamed, load.members)
	defer c.stop()
	if oneWay := load.roundTrip / 2; oneWay > 0 {
		c.Delay(nektontest.Link{Only: nektontest.TCP}, oneWay, oneWay)
		c.Delay(nektontest.Link{Only: nektontest.UDP}, oneWay-latency, oneWay-latency)
		time.Sleep(10 * time.Minute) // until the probes have measured the new round trips
	}
	time.Sleep(20*time.Second + load.idle) // until the joins have been gossiped
	if load.loss > 0 {
		c.Drop(nektontest.Link{Only: nektontest.UDP}, load.loss)
	}
	f = newFreshness(load, warmUp)
	for _, m := range c.all {
		m.watch(f.watcher())
	}
	stop := f.keepPublishing(func(i int, value string) { c.all[i].publish(value) })
	defer stop()
	time.Sleep(warmUp)
	u = c.during(load.span.Seconds()*float64(load.members), func() {
		for range load.span / time.Second {
			time.Sleep(time.Second)
			f.sampleOldest()
		}
	})
	f.finish(t)
	return f, u
}

// changeRows measures what one change costs each member when changes seldom share a packet, including the idle traffic.
func (b *bench) changeRows() {
	const period = 10 * time.Second
	var fresh *freshness
	var u usage
	load := churn{members: b.size.large, size: valueSize, period: period, span: period / 2}
	b.virtual(func(t *testing.T) { fresh, u = changeValues(t, kinds[1], load) })
	perChange := u.bytes * period.Seconds() / float64(b.size.large)
	const what = "{large} members, each 1 change in 10 s: "
	b.alone(what+"delay, p50 / p99", p50p99(fresh.delays))
	b.alone(what+"bytes per member and change", bytes(perChange))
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
	row := func(what string, others int) {
		var u usage
		b.virtual(func(t *testing.T) { u = changeOneKey(t, others) })
		b.alone(what+": CPU time; bytes", duration(u.cpu)+"; "+bytes(u.bytes))
	}
	row("One changed key", 0)
	row("One changed key beside {table} others", b.size.table)
}
