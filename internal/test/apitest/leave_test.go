package apitest

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// closeAll lets each node broadcast and close at a random moment within spread. It returns how long the slowest Close took, and all errors.
func closeAll(c *cluster, nodes []*nekton.Node, spread time.Duration) (slowest time.Duration, errs error) {
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, n := range nodes {
		group.Go(func() {
			time.Sleep(rand.N(spread + 1))
			began := time.Now()
			err := errors.Join(n.Broadcast("last", nil), n.Close())
			mu.Lock()
			defer mu.Unlock()
			slowest = max(slowest, time.Since(began))
			errs = errors.Join(errs, err)
		})
	}
	group.Wait()
	return slowest, errs
}

func TestAScaleDownIsSeenAsLeavesWithTheLastBroadcasts(t *testing.T) {
	testkit.SkipIfShort(t)
	const ms = time.Millisecond
	for _, test := range []struct {
		name            string
		size            int
		latency, spread time.Duration
		cut             *nektontest.Link
	}{
		{"38 of 40 within 10 ms", 40, ms / 2, 10 * ms, nil},
		{"slow links", 16, 50 * ms, 200 * ms, nil},
		{"a broken link", 16, 5 * ms, 10 * ms, &nektontest.Link{From: "n0", To: "n7"}},
		{"no UDP at one that stays", 16, 5 * ms, 10 * ms, &nektontest.Link{To: "n0", Only: nektontest.UDP}},
	} {
		t.Run(test.name, func(t *testing.T) {
			virtual(t, test.size, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, test.latency/2, test.latency)
				time.Sleep(5 * time.Second) // until the idle connections are open, whose end would look like a crash
				if test.cut != nil {
					c.Cut(*test.cut)
				}
				stay, leave := c.nodes[:2], c.nodes[2:]
				got := make([]atomic.Int32, len(stay))
				for i, n := range stay {
					n.Handle("last", func(nekton.Message) ([]byte, error) { got[i].Add(1); return nil, nil })
				}
				if _, err := closeAll(c, leave, test.spread); err != nil {
					c.Error(err)
				}
				time.Sleep(20 * time.Second)
				for i, n := range stay {
					if s := n.Stats(); s.Failed > 0 || s.Gone != len(leave) || int(got[i].Load()) != len(leave) {
						c.Errorf("of %d members, %s lists %d as gone, saw %d fail, and got %d messages",
							len(leave), n.Name(), s.Gone, s.Failed, got[i].Load())
					}
				}
			})
		})
	}
}

// No member stays to take over a leave, and none waits for that. Across a broken link, a member may have to time out. It
// cannot tell then whether its peer stays, and lacks the last broadcast.
func TestAllCloseAtOnceOnASlowOrBrokenNetwork(t *testing.T) {
	const latency = 25 * time.Millisecond
	for _, size := range []int{2, 3, 12} {
		for _, broken := range []bool{false, size > 2} {
			virtual(t, size, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, latency/2, latency)
				limit := 4 * latency
				if broken {
					c.Cut(nektontest.Link{From: "n0", To: "n1"})
					limit = 1100 * time.Millisecond
				}
				if took, err := closeAll(c, c.nodes, 0); took > limit || err != nil && !broken {
					c.Errorf("%d members, broken link %v: Close takes %v, and returns %v", size, broken, took, err)
				}
			})
		}
	}
}
