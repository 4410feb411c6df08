//go:build go1.25

package nekton_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

func answerAtOnce(nekton.Message) ([]byte, error) { return nil, nil }

// flood sends requests in the background, and passes each result to done.
func flood(c *cluster, group *sync.WaitGroup, from *nekton.Node, to, topic string, count int, done func(error)) {
	for range count {
		group.Go(func() {
			_, err := from.Ask(c.Context(), to, topic, nil)
			done(err)
		})
	}
}

func (c *cluster) answersAtOnce(from *nekton.Node, to, topic string) {
	c.Helper()
	began := time.Now()
	if _, err := from.Ask(c.Context(), to, topic, nil); err != nil || time.Since(began) > 100*time.Millisecond {
		c.Errorf("%s answers on %q after %v: %v", to, topic, time.Since(began), err)
	}
}

func TestStalledMembersDoNotDelayRequestsToOthers(t *testing.T) {
	virtual(t, 14, nil, func(c *cluster) {
		var group sync.WaitGroup
		defer group.Wait()
		c.nodes[1].Handle("get", answerAtOnce)
		var stalled []string
		for _, n := range c.nodes[2:] {
			stalled = append(stalled, n.Name())
		}
		c.Split(stalled)
		for _, name := range stalled {
			flood(c, &group, c.nodes[0], name, "get", 200, func(error) {})
			time.Sleep(10 * time.Millisecond)
		}
		c.answersAtOnce(c.nodes[0], "n1", "get")
	})
}

func TestPendingRequestsEndTwoSecondsAfterTheMemberHasFailed(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		never := make(chan struct{})
		defer close(never)
		c.nodes[2].Handle("get", func(nekton.Message) ([]byte, error) { <-never; return nil, nil })
		var group sync.WaitGroup
		flood(c, &group, c.nodes[0], "n2", "get", 1, func(err error) {
			if err == nil || errors.Is(err, nekton.ErrNoMember) {
				c.Errorf("a request that the handler has seen ends with %v", err)
			}
		})
		time.Sleep(time.Millisecond)
		c.Split([]string{"n2"})
		flood(c, &group, c.nodes[0], "n2", "get", 300, func(err error) {
			if !errors.Is(err, nekton.ErrNoMember) {
				c.Errorf("a request that was never sent ends with %v", err)
			}
		})
		group.Wait()
		if gone := c.nodes[0].Gone(); len(gone) != 1 || time.Since(gone[0].Since) != 2*time.Second {
			c.Errorf("the requests ended at %v; gone: %+v", time.Now(), gone)
		}
	})
}

// Twelve members send more than the receiver has connections. It still answers on other topics, also after its queues are full.
func TestAnOverloadedMemberAnswersErrBusy(t *testing.T) {
	virtual(t, 13, nil, func(c *cluster) {
		var group sync.WaitGroup
		var busy atomic.Int64
		target, release := c.nodes[0], make(chan struct{})
		target.Handle("slow", func(nekton.Message) ([]byte, error) { <-release; return nil, nil })
		target.Handle("also slow", func(nekton.Message) ([]byte, error) { <-release; return nil, nil })
		target.Handle("fast", answerAtOnce)
		for _, n := range c.nodes[1:] {
			flood(c, &group, n, "n0", "also slow", 4, func(error) {})
		}
		time.Sleep(time.Second)
		for _, n := range c.nodes[1:] {
			flood(c, &group, n, "n0", "slow", 120, func(err error) {
				if errors.Is(err, nekton.ErrBusy) {
					busy.Add(1)
				} else if err != nil {
					c.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		c.answersAtOnce(c.nodes[1], "n0", "fast")
		close(release)
		group.Wait()
		if got, queue := int(busy.Load()), 1000; got != 12*120-queue && got != 12*120-queue-1 { // the handler may have taken one
			c.Errorf("%d requests got ErrBusy", got)
		}
	})
}

func TestARequestThatTimesOutBeforeItIsSentIsErrBusy(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		var group sync.WaitGroup
		release := make(chan struct{})
		c.nodes[0].Handle("slow", func(nekton.Message) ([]byte, error) { <-release; return nil, nil })
		flood(c, &group, c.nodes[1], "n0", "slow", 128, func(error) {})
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if _, err := c.nodes[1].Ask(ctx, "n0", "slow", nil); !errors.Is(err, nekton.ErrBusy) || !errors.Is(err, context.DeadlineExceeded) {
			c.Error(err)
		}
		close(release)
		group.Wait()
	})
}

// The application fills all of the sender's slots and all of the receiver's memory for messages.
func TestApplicationTrafficLeavesInternalTopicsAlone(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		var group sync.WaitGroup
		target, release := c.nodes[0], make(chan struct{})
		target.Handle("nekton/lease", answerAtOnce)
		const topics = 700
		for i := range topics {
			target.Handle(fmt.Sprint(i), func(nekton.Message) ([]byte, error) { <-release; return nil, nil })
			flood(c, &group, c.nodes[1], "n0", fmt.Sprint(i), 1, func(error) {})
			flood(c, &group, target, "n0", fmt.Sprint(i), 1, func(error) {})
		}
		time.Sleep(time.Second) // each handler has taken a request, and takes no more
		for i := range topics {
			flood(c, &group, target, "n0", fmt.Sprint(i), 6, func(error) {})
		}
		time.Sleep(time.Second)
		if _, err := target.Ask(c.Context(), "n0", "0", nil); !errors.Is(err, nekton.ErrBusy) {
			c.Errorf("the queues are not full: %v", err)
		}
		c.answersAtOnce(c.nodes[1], "n0", "nekton/lease")
		close(release)
		group.Wait()
	})
}
