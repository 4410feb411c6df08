package apitest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// offer calls ask at a fixed rate for some seconds, whatever its results. Once group is done, answered is the number of successes.
func offer(group *sync.WaitGroup, perSecond, seconds int, ask func(i int) error) (answered *atomic.Int64) {
	answered = new(atomic.Int64)
	for i := range perSecond * seconds {
		group.Go(func() {
			if ask(i) == nil {
				answered.Add(1)
			}
		})
		time.Sleep(time.Second / time.Duration(perSecond))
	}
	return answered
}

// workFor waits, but no longer than the caller does.
func workFor(m nekton.Message, d time.Duration) ([]byte, error) {
	select {
	case <-time.After(d):
		return nil, nil
	case <-m.Context().Done():
		return nil, m.Context().Err()
	}
}

// The load is half of the handler's capacity, then three times its capacity, then half again. Callers wait for a second.
func TestAnOverloadedHandlerStaysUsefulAndRecovers(t *testing.T) {
	testkit.SkipIfShort(t)
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		takes, roundTrip     time.Duration
		concurrency, seconds int
		callers              []int
		varies, stops        bool
	}{
		"one caller":                 {takes: 100 * ms, roundTrip: 2 * ms, callers: []int{1}},
		"the node itself":            {takes: 100 * ms, callers: []int{0}},
		"distant callers":            {takes: 25 * ms, roundTrip: 80 * ms, callers: []int{1, 2}},
		"half of the deadline":       {takes: 500 * ms, roundTrip: 2 * ms, concurrency: 4, callers: []int{1}},
		"varying durations":          {takes: 50 * ms, roundTrip: 2 * ms, callers: []int{1, 2}, varies: true},
		"the handler stops in time":  {takes: 100 * ms, roundTrip: 2 * ms, callers: []int{1}, stops: true},
		"the queue is at the caller": {takes: 400 * ms, roundTrip: 20 * ms, concurrency: 100, seconds: 3, callers: []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, test.roundTrip/2, test.roundTrip/2)
				c.Cut(nektontest.Link{From: "n0", To: "n2", OneWay: true, Only: nektontest.UDP})
				random := rand.New(rand.NewPCG(1, 2))
				c.nodes[0].HandleConcurrently("work", test.concurrency, func(m nekton.Message) ([]byte, error) {
					switch {
					case test.stops:
						return workFor(m, test.takes)
					case test.varies:
						time.Sleep(time.Duration(random.ExpFloat64() * float64(test.takes)))
					default:
						time.Sleep(test.takes)
					}
					return nil, nil
				})
				ask := func(i int) error {
					return askWithin(time.Second, c.nodes[test.callers[i%len(test.callers)]], "n0", "work", nil)
				}
				capacity := max(test.concurrency, 1) * int(time.Second) / int(test.takes)
				seconds := cmp.Or(test.seconds, 10)
				var group sync.WaitGroup
				before := offer(&group, capacity/2, 2, ask)
				offer(&group, 3*capacity, 2, ask) // the queue fills
				during := offer(&group, 3*capacity, seconds, ask)
				ending := offer(&group, capacity/2, 2, ask)
				after := offer(&group, capacity/2, 2, ask)
				group.Wait()
				c.Logf("capacity %d/s; answered per second: %.1f before, %.1f during, %.1f in the next 2 s, %.1f after", capacity,
					float64(before.Load())/2, float64(during.Load())/float64(seconds), float64(ending.Load())/2, float64(after.Load())/2)
				if int(during.Load()) < capacity*seconds*7/10 {
					c.Error("less than 70% of the capacity was useful")
				}
				if int(after.Load()) != capacity {
					c.Error("requests fail 2 s after the overload")
				}
			})
		})
	}
}

func TestAHandlerRecoversFromCallersThatCancel(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.Delay(nektontest.Link{}, 10*time.Millisecond, 10*time.Millisecond)
		c.nodes[0].Handle("work", answerAfter(100*time.Millisecond))
		ask := func(int) error {
			ctx, cancel := context.WithCancel(c.Context())
			defer time.AfterFunc(time.Second, cancel).Stop()
			_, err := c.nodes[1].Ask(ctx, "n0", "work", nil)
			return err
		}
		var group sync.WaitGroup
		offer(&group, 50, 4, ask)
		offer(&group, 5, 2, ask)
		after := offer(&group, 5, 2, ask)
		group.Wait()
		if after.Load() != 10 {
			c.Errorf("%d of 10 requests succeed 2 s after the overload", after.Load())
		}
	})
}

// Each request waits for 6 of its 10 seconds, at the caller and then at the receiver.
func TestALongQueueThatMeetsItsDeadlinesStarvesNoRequest(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.nodes[0].Handle("work", answerAfter(30*time.Millisecond))
		var group sync.WaitGroup
		for range 200 {
			group.Go(func() {
				for range 4 {
					if _, err := c.nodes[1].Ask(c.Context(), "n0", "work", nil); err != nil {
						c.Error(err)
					}
				}
			})
		}
		group.Wait()
	})
}
