package oracle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// suspicionMult is the Lifeguard paper's α. memberlist expects α − 2 confirmations, so at 5 it has the paper's K = 3, as the simulator has.
const suspicionMult = 5

// A cluster has converged, and its members are n0, n1 and so on.
type cluster interface {
	now() time.Duration
	run(d time.Duration)
	history() *history
	messages() int // the UDP packets and TCP connections so far

	publish(member string)
	powerOff(member string)
	lose(share float64)
	loseFrom(member string, share float64)
	stall(members []string, d time.Duration)
}

// A subject runs an experiment on a new cluster of one implementation.
type subject func(t *testing.T, size, seed int, experiment func(cluster))

func name(i int) string { return fmt.Sprint("n", i) }

// An observation is what one member has learned about another.
type observation struct {
	at     time.Duration
	by, of string
	kind   kind
}

type kind uint8

const (
	updated kind = iota // the metadata has changed
	suspect
	dead
)

// A history collects the observations in a cluster. It is safe for concurrent use.
type history struct {
	mu  sync.Mutex
	all []observation
}

func (h *history) add(o observation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, o)
}

// since returns the observations of one kind from a time on.
func (h *history) since(began time.Duration, k kind) []observation {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.all), func(o observation) bool { return o.kind != k || o.at < began })
}

// arrivals returns, in order, how many seconds after began each other member first made an observation of one kind about a member. The time
// is infinite for one that has not.
func (h *history) arrivals(began time.Duration, k kind, of string, size int) []float64 {
	var times []float64
	seen := map[string]bool{of: true}
	for _, o := range h.since(began, k) {
		if o.of == of && !seen[o.by] {
			seen[o.by] = true
			times = append(times, (o.at - began).Seconds())
		}
	}
	return append(times, slices.Repeat([]float64{math.Inf(1)}, size-len(seen))...)
}

// deaths counts how often a member was declared dead: one that has no fault, and a faulty one by a member that has none.
func (h *history) deaths(began time.Duration, faulty ...string) (falsePositives, removals float64) {
	for _, o := range h.since(began, dead) {
		switch {
		case !slices.Contains(faulty, o.of):
			falsePositives++
		case !slices.Contains(faulty, o.by):
			removals++
		}
	}
	return falsePositives, removals
}

// A sample holds the figures of all runs on one subject, by the label of their row.
type sample map[string][]float64

func (s sample) add(label string, figure float64) { s[label] = append(s[label], figure) }

// messageRate calls during, and returns the messages per member and second in that time.
func messageRate(c cluster, size int, during func()) float64 {
	began, before := c.now(), c.messages()
	during()
	return float64(c.messages()-before) / float64(size) / (c.now() - began).Seconds()
}

// measureSpread observes an idle cluster, a change of metadata, and a host failure.
func (s sample) measureSpread(c cluster, size, seed int) {
	rng := rand.New(rand.NewPCG(uint64(seed), 0))
	s.add(idleMessages, messageRate(c, size, func() { c.run(10 * time.Second) }))

	c.run(time.Duration(rng.Int64N(int64(time.Second)))) // to a random point of the members' periods
	victim, began := name(1+rng.IntN(size-1)), c.now()
	c.publish(victim)
	c.run(5 * time.Second)
	s.add(updateToAll, slices.Max(c.history().arrivals(began, updated, victim, size)))

	began = c.now()
	c.powerOff(victim)
	c.run(20 * time.Second)
	suspected := c.history().arrivals(began, suspect, victim, size)
	s.add(suspicionToHalf, suspected[size/2-1]-suspected[0])
	s.add(failureToAll, slices.Max(c.history().arrivals(began, dead, victim, size)))
}

// faultSpan is how long each of the following faults lasts.
const faultSpan = 2 * time.Minute

// measureLoss drops a share of all packets, and adds to the two rows.
func (s sample) measureLoss(c cluster, size int, share float64, messagesRow, falsePositivesRow string) {
	began := c.now()
	c.lose(share)
	s.add(messagesRow, messageRate(c, size, func() { c.run(faultSpan) }))
	falsePositives, _ := c.history().deaths(began)
	s.add(falsePositivesRow, falsePositives)
}

// measureLossyMember drops 80% of one member's outbound packets, as in the Rapid paper.
func (s sample) measureLossyMember(c cluster, size int) {
	began, lossy := c.now(), name(size-1)
	c.loseFrom(lossy, 0.8)
	c.run(faultSpan)
	_, removals := c.history().deaths(began, lossy)
	s.add(lossyRemovals, removals/float64(size-1))
}

// measureSlowMembers is the Lifeguard paper's Interval experiment: an eighth of the members stall repeatedly.
func (s sample) measureSlowMembers(c cluster, size int, duration, interval time.Duration) {
	var slow []string
	for i := size - size/8; i < size; i++ {
		slow = append(slow, name(i))
	}
	began := c.now()
	s.add(slowMessages, messageRate(c, size, func() {
		for c.now()-began < faultSpan {
			c.stall(slow, duration)
			c.run(duration + interval)
		}
	}))
	falsePositives, _ := c.history().deaths(began, slow...)
	s.add(slowFalsePositives, falsePositives)
}
