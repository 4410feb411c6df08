package apitest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

func TestAnAbandonedRequestIsCountedAndNotStarted(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, _ *connLog, _ time.Duration) {
		var calls atomic.Int32
		c.nodes[0].Handle("work", func(nekton.Message) ([]byte, error) {
			calls.Add(1)
			time.Sleep(8 * time.Second)
			return nil, nil
		})
		_ = askWithin(time.Millisecond, c.nodes[0], "n0", "work", nil) // it occupies the handler
		for _, caller := range c.nodes {
			if err := askWithin(time.Second, caller, "n0", "work", nil); !errors.Is(err, context.DeadlineExceeded) {
				c.Errorf("%s times out with %v", caller, err)
			}
			ctx, cancel := context.WithCancel(c.Context())
			time.AfterFunc(time.Second, cancel)
			_, _ = caller.Ask(ctx, "n0", "work", nil)
		}
		time.AfterFunc(time.Second, c.nodes[1].Kill)
		_, _ = c.nodes[1].Ask(c.Context(), "n0", "work", nil)
		time.Sleep(time.Second)
		if skipped := c.nodes[0].Stats().RequestsSkipped; skipped != 5 {
			c.Errorf("%d of 5 requests have left the queue", skipped)
		}
		time.Sleep(5 * time.Second)
		if warnings := c.log.Count("requests time out"); calls.Load() != 1 || warnings != 1 {
			c.Errorf("%d calls of the handler and %d warnings, want one of each", calls.Load(), warnings)
		}
	})
}

func TestTheContextOfARequestEndsWithItsCaller(t *testing.T) {
	atEachLatency(t, 2, func(c *cluster, _ *connLog, roundTrip time.Duration) {
		ended := make(chan error, 1)
		c.nodes[0].Handle("wait", func(m nekton.Message) ([]byte, error) {
			_, err := workFor(m, time.Minute)
			ended <- err
			return nil, err
		})
		expect := func(callerErr, want error, within time.Duration) {
			c.Helper()
			gaveUp := time.Now()
			if !errors.Is(callerErr, want) {
				c.Errorf("the caller gets %v, want %v", callerErr, want)
			}
			err := <-ended
			if err != want || time.Since(gaveUp) > within {
				c.Errorf("the handler gets %v after %v, want %v within %v", err, time.Since(gaveUp), want, within)
			}
		}
		for _, caller := range c.nodes {
			expect(askWithin(time.Second, caller, "n0", "wait", nil), context.DeadlineExceeded, roundTrip/2)
			ctx, cancel := context.WithCancel(c.Context())
			time.AfterFunc(time.Second, cancel)
			_, err := caller.Ask(ctx, "n0", "wait", nil)
			expect(err, context.Canceled, 250*time.Millisecond+roundTrip/2)
		}
	})
}

func TestCloseAnswersRunningRequestsAndRefusesQueuedOnes(t *testing.T) {
	for _, caller := range []int{0, 1} {
		atEachLatency(t, 2, func(c *cluster, _ *connLog, _ time.Duration) {
			c.nodes[0].HandleConcurrently("work", 2, func(m nekton.Message) ([]byte, error) { return workFor(m, time.Second) })
			var group sync.WaitGroup
			var answered atomic.Int32
			flood(c, &group, c.nodes[caller], "n0", "work", 5, func(err error) {
				if err == nil {
					answered.Add(1)
				} else if !errors.Is(err, nekton.ErrBusy) || errors.Is(err, nekton.ErrMaybeHandled) {
					c.Error(err)
				}
			})
			time.Sleep(400 * time.Millisecond)
			began := time.Now()
			err := c.nodes[0].Close()
			if err != nil || time.Since(began) >= time.Second {
				c.Errorf("Close returns %v after %v", err, time.Since(began))
			}
			group.Wait()
			if answered.Load() != 2 {
				c.Errorf("%d requests were answered, and 2 were running", answered.Load())
			}
		})
	}
}

func TestCloseEndsTheContextsOfHandlersAfterASecond(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.nodes[0].HandleConcurrently("wait", 3, func(m nekton.Message) ([]byte, error) { return workFor(m, time.Minute) })
		var group sync.WaitGroup
		defer group.Wait()
		for _, caller := range c.nodes {
			flood(c, &group, caller, "n0", "wait", 1, func(err error) {
				if !errors.Is(err, nekton.ErrMaybeHandled) {
					c.Errorf("%s gets %v", caller, err)
				}
			})
		}
		if err := c.nodes[1].Broadcast("wait", nil); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Second)
		began := time.Now()
		err := c.nodes[0].Close()
		if err != nil || time.Since(began) != time.Second {
			c.Errorf("Close returns %v after %v", err, time.Since(began))
		}
	})
}

// All members send requests to one that closes. One of them gets no packets from it, and others learn of the leave by gossip.
func TestCloseLeavesNoRequestInDoubt(t *testing.T) {
	for _, oneWay := range []time.Duration{200 * time.Microsecond, 10 * time.Millisecond, 40 * time.Millisecond} {
		virtual(t, 16, nil, func(c *cluster) {
			c.Delay(nektontest.Link{}, oneWay/2, oneWay)
			c.Cut(nektontest.Link{From: "n0", To: "n1", OneWay: true, Only: nektontest.UDP})
			c.nodes[0].HandleConcurrently("work", 8, answerAfter(5*time.Millisecond))
			time.Sleep(2 * time.Second)
			var group sync.WaitGroup
			for _, caller := range c.nodes[1:] {
				group.Go(func() {
					var err error
					for err == nil || errors.Is(err, nekton.ErrBusy) {
						_, err = caller.Ask(c.Context(), "n0", "work", nil)
					}
					if !errors.Is(err, nekton.ErrNoMember) {
						c.Errorf("with a latency of %v, %s gets %v", oneWay, caller, err)
					}
				})
			}
			time.Sleep(10 * oneWay)
			if err := c.nodes[0].Close(); err != nil {
				c.Error(err)
			}
			group.Wait()
		})
	}
}

// The request of n3 is in transit for almost as long as the guarantee allows. The other callers keep the node busy until they see it leave.
func TestCloseLeavesNoRequestInDoubtAcrossSites(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, w := range worlds.Lossless() {
		for _, busy := range []int{0, 2} {
			inWorld(t, w, 4, nil, func(c *cluster) {
				c.nodes[0].HandleConcurrently("work", 8, answerAfter(5*time.Millisecond))
				ask := func(caller *nekton.Node) error {
					_, err := caller.Ask(c.Context(), "n0", "work", nil)
					if errors.Is(err, nekton.ErrMaybeHandled) {
						c.Errorf("%s: %s gets %v", w.Name, caller, err)
					}
					return err
				}
				time.Sleep(5 * time.Second)
				_ = ask(c.nodes[3]) // opens its connection

				var group sync.WaitGroup
				for _, caller := range c.nodes[1 : 1+busy] {
					group.Go(func() {
						for !errors.Is(ask(caller), nekton.ErrNoMember) {
							time.Sleep(time.Millisecond)
						}
					})
				}
				time.Sleep(time.Second)
				transit := 5*w.RoundTrip(0, 2) - w.RoundTrip(0, 3)
				c.Delay(nektontest.Link{From: "n3", To: "n0", OneWay: true, Only: nektontest.TCP}, transit, transit)
				group.Go(func() { _ = ask(c.nodes[3]) })
				synctest.Wait()
				_ = c.nodes[0].Close()
				group.Wait()
			})
		}
	}
}

func TestCloseLeavesAFirstRequestInNoDoubt(t *testing.T) {
	for _, trip := range []time.Duration{time.Millisecond, 80 * time.Millisecond} {
		for lead := time.Duration(0); lead <= 2*trip; lead += trip / 4 {
			virtual(t, 2, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, trip/2, trip/2)
				c.nodes[0].Handle("work", answerAfter(0))
				time.Sleep(2 * time.Second)
				time.AfterFunc(lead, func() { _ = c.nodes[0].Close() })
				if _, err := c.nodes[1].Ask(c.Context(), "n0", "work", nil); errors.Is(err, nekton.ErrMaybeHandled) {
					c.Errorf("with round trips of %v, a request %v before Close gets %v", trip, lead, err)
				}
				time.Sleep(2 * time.Second)
			})
		}
	}
}

func TestAHandlerDelaysCloseByFiveRoundTripsHoweverLongTheLeaveTakes(t *testing.T) {
	const trip = 2 * time.Millisecond
	for name, prolongLeave := range map[string]func(c *cluster){
		"a lost member": func(c *cluster) { c.Cut(nektontest.Link{To: "n2"}) },
		"queued broadcasts": func(c *cluster) {
			for range 300 {
				if err := c.nodes[0].Broadcast("news", make([]byte, 100)); err != nil {
					c.Fatal(err)
				}
			}
		},
	} {
		timeClose := func(hasHandler bool) (took time.Duration) {
			virtual(t, 3, nil, func(c *cluster) {
				c.Delay(nektontest.Link{}, trip/2, trip/2)
				if hasHandler {
					c.nodes[0].Handle("work", answerAfter(0))
				}
				time.Sleep(5 * time.Second)
				prolongLeave(c)
				began := time.Now()
				_ = c.nodes[0].Close()
				took = time.Since(began)
			})
			return took
		}
		if without, with := timeClose(false), timeClose(true); with > without+5*trip+50*time.Millisecond {
			t.Errorf("with %s, Close takes %v with a handler, and %v without", name, with, without)
		}
	}
}
