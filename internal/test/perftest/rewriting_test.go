package perftest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// rewritePeriod is the time between two versions of a node's value.
const rewritePeriod = 2 * time.Second

// A rewriting is a load in which nodes take turns to replace a value. It times each version at each other node. A skipped version counts
// as delivered when a later one is.
type rewriting struct {
	*cluster
	size      int               // bytes of a value
	published [][]time.Duration // by owner and version
	delivered map[pair]int      // the number of versions
	delays    map[pair][]time.Duration
}

// A pair is a reader and an owner.
type pair struct{ at, of int }

func newRewriting(c *cluster, size int) *rewriting {
	r := &rewriting{
		cluster: c, size: size, published: make([][]time.Duration, len(c.nodes)), delivered: map[pair]int{}, delays: map[pair][]time.Duration{},
	}
	c.sim.Watch(func(by string, e sim.Event) {
		if (e.Kind == sim.Published || e.Kind == sim.Joined) && by != e.Name {
			r.noteDelivery(pair{c.number(by), c.number(e.Name)})
		}
	})
	return r
}

func (r *rewriting) noteDelivery(p pair) {
	digits, _, _ := strings.Cut(r.read(p.at, p.of, "large"), " ")
	versions, _ := strconv.Atoi(digits) // zero if none has arrived
	for ; r.delivered[p] < versions; r.delivered[p]++ {
		r.delays[p] = append(r.delays[p], r.now()-r.published[p.of][r.delivered[p]])
	}
}

func (r *rewriting) change(of int) {
	r.published[of] = append(r.published[of], r.now())
	r.publish(of, "large", fmt.Sprintf("%-*d", r.size, len(r.published[of])))
}

// play keeps the load of some writers up for a span.
func (r *rewriting) play(span time.Duration, writers []int) {
	for range span / rewritePeriod {
		for _, of := range writers {
			r.change(of)
			r.run(rewritePeriod / time.Duration(len(writers)))
		}
	}
}

// takeDelays returns the sorted delays among some nodes since its previous call. A version that is still missing counts with its age.
func (r *rewriting) takeDelays(among []int) (delays []time.Duration) {
	for _, at := range among {
		for _, of := range among {
			if at == of {
				continue
			}
			p := pair{at, of}
			delays = append(delays, r.delays[p]...)
			for _, published := range r.published[of][r.delivered[p]:] {
				delays = append(delays, r.now()-published)
			}
		}
	}
	clear(r.delays)
	slices.Sort(delays)
	return delays
}
