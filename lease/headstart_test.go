package lease

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

// withLastAt returns a layout with the last host at a round-trip time from all others, which are in zones.
func withLastAt(roundTrip time.Duration) layout {
	return func(network *nektontest.Network, hosts ...string) {
		last := len(hosts) - 1
		worlds.Zones().Place(network, hosts[:last]...)
		network.Delay(nektontest.Link{To: hosts[last]}, roundTrip*19/40, roundTrip*21/40)
	}
}

// contend lets some nodes run jobs in a loop, until they have had a number of turns on average. It returns the turns of each.
func (e *election) contend(names []string, ttl, job time.Duration, average int) []int {
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	var mu sync.Mutex // guards turns and remaining
	turns := make([]int, len(names))
	remaining := average * len(names)
	var nodes sync.WaitGroup
	for i, name := range names {
		node := e.Running()[name]
		run := func(context.Context, int64) error {
			time.Sleep(job)
			mu.Lock()
			defer mu.Unlock()
			turns[i]++
			remaining--
			if remaining == 0 {
				cancel()
			}
			return nil
		}
		nodes.Go(func() {
			for ctx.Err() == nil {
				_ = node.Hold(ctx, "job", ttl, run)
			}
		})
		time.Sleep(time.Millisecond)
	}
	nodes.Wait()
	return turns
}

func TestNodesAtUnequalDistancesTakeTurns(t *testing.T) {
	testkit.SkipIfShort(t)
	const average = 30
	for name, test := range map[string]struct {
		place             layout
		nodes, contenders string
		job               time.Duration
	}{
		"voters in zones":            {worlds.Zones().Place, "a b c", "a b c", 200 * time.Millisecond},
		"voters in zones with loss":  {worlds.Zones().Lossy().Place, "a b c", "a b c", 200 * time.Millisecond},
		"one voter 2 ms away":        {withLastAt(2 * time.Millisecond), "a b c", "a b c", 200 * time.Millisecond},
		"two voters with empty jobs": {worlds.Zones().Place, "a b c", "a c", 0},
		"workers in zones":           {worlds.Zones().Place, "a b c u v w", "u v w", 20 * time.Millisecond},
		"a worker that is near to all": {
			withLastAt(20 * time.Microsecond), "a b c u v w", "u v w", 20 * time.Millisecond,
		},
	} {
		t.Run(name, func(t *testing.T) {
			electIn(t, test.place, "a b c", test.nodes, func(e *election) {
				turns := e.contend(strings.Fields(test.contenders), 5*time.Second, test.job, average)
				if slices.Min(turns) < average*8/10 {
					e.t.Errorf("the turns are %v, want about %d each", turns, average)
				}
			})
		})
	}
}

// One of the contenders is far from the voters. While it is being woken, the poll of another may find the lease free. That happens more
// often with a longer round trip, more contenders, and a shorter TTL. With NEKTON_LONG=1 and -v, the test also goes beyond the bound.
// These are its lowest results for 3, 6 and 12 contenders, TTLs of 1 s and 5 s, and jobs of TTL/20:
//
//	round trip × contenders         TTL/100   TTL/50   TTL/25   TTL/10
//	turns against an equal share    88 %      85 %     65 %     28 %
func TestAFarContenderGetsItsTurnsUpToTheBound(t *testing.T) {
	testkit.SkipIfShort(t)
	const bound = 50 // the TTL, divided by the product of the round trip and the contenders
	ttls, sizes, divisors, average := []time.Duration{time.Second}, []int{3}, []int{bound}, 60
	if os.Getenv("NEKTON_LONG") != "" {
		ttls, sizes, divisors = []time.Duration{time.Second, 5 * time.Second}, []int{3, 6, 12}, []int{100, bound, 25, 10}
	}
	for _, ttl := range ttls {
		for _, size := range sizes {
			var workers []string
			for i := range size {
				workers = append(workers, fmt.Sprint("w", i))
			}
			for _, divisor := range divisors {
				roundTrip := ttl / time.Duration(divisor*size)
				electIn(t, withLastAt(roundTrip), "a b c", "a b c "+strings.Join(workers, " "), func(e *election) {
					percent := 100 * e.contend(workers, ttl, ttl/20, average)[size-1] / average
					e.t.Logf("TTL %v, %d contenders, a round trip of TTL/%d for each: %d %% of an equal share", ttl, size, divisor, percent)
					if divisor >= bound && percent < 67 {
						e.t.Error("want at least two thirds")
					}
				})
			}
		}
	}
}

// The leader stands again at once. By then, the connections to the standby have been idle for long, and are closed.
func TestALeaderThatStepsDownHandsOver(t *testing.T) {
	testkit.SkipIfShort(t)
	for name, test := range map[string]struct {
		place layout
		ttl   time.Duration
	}{
		"regions":                           {worlds.Regions().Place, 5 * time.Second},
		"a standby 60 ms away":              {withLastAt(60 * time.Millisecond), 5 * time.Second},
		"a wake-up that outlasts a release": {withLastAt(100 * time.Millisecond), time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			electIn(t, test.place, "a b c", "a b c leader standby", func(e *election) {
				_, release := e.take("leader", "job", test.ttl)
				e.stand(test.ttl, "standby")
				time.Sleep(40 * time.Second)
				release()
				e.stand(test.ttl, "leader")
				e.await(2*time.Second, "standby")
			})
		})
	}
}

// The standby polls after a has released the lease, and before b has. The vote of c would decide, but comes too late for the head start.
func TestAPollThatOvertakesAReleaseCostsNoHandover(t *testing.T) {
	const ms, ttl = time.Millisecond, 5 * time.Second
	electIn(t, worlds.Zones().Place, "a b c", "a b c leader standby", func(e *election) {
		e.Delay(nektontest.Link{From: "leader", To: "b"}, 10*ms, 10*ms)
		e.Delay(nektontest.Link{From: "leader", To: "c"}, 40*ms, 40*ms)
		e.Delay(nektontest.Link{From: "standby", To: "c"}, 200*ms, 200*ms)
		_, release := e.take("leader", "job", ttl)
		e.stand(ttl, "standby")
		time.Sleep(5 * time.Second)

		time.AfterFunc(5*ms, func() { _, _ = e.Running()["standby"].queues.handleWake(nekton.Message{Body: []byte("job")}) })
		release()
		e.stand(ttl, "leader")
		e.await(2*time.Second, "standby")
	})
}

func TestAHeadStartEndsIfTheWokenNodeGivesUp(t *testing.T) {
	const ttl = 5 * time.Second
	electIn(t, worlds.Zones().Place, "a b c", "a b c", func(e *election) {
		_, release := e.take("a", "job", ttl)
		ctx, giveUp := context.WithCancel(e.ctx)
		waiter := e.Running()["b"]
		waiter.Handle(wakeTopic, func(nekton.Message) ([]byte, error) {
			giveUp()
			return nil, nil
		})
		e.holds.Go(func() { _ = waiter.Hold(ctx, "job", ttl, holdFor(0)) })
		time.Sleep(time.Second)
		release()
		e.stand(ttl, "a")
		e.await(20*time.Millisecond, "a")
	})
}

func TestCallsOnOneNodeGiveEachOtherNoHeadStart(t *testing.T) {
	electIn(t, worlds.Zones().Place, "a b c", "a b c", func(e *election) {
		const job, turns = 10 * time.Millisecond, 20
		began := time.Now()
		e.contend([]string{"a", "a"}, 5*time.Second, job, turns/2)
		if handover := time.Since(began)/turns - job; handover >= minHeadStart {
			e.t.Errorf("a handover takes %v", handover)
		}
	})
}
