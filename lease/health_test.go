package lease

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// A disk is what a node's Check and its leader's function depend on.
type disk struct{ fails, hangs atomic.Bool }

func (d *disk) write(testOver context.Context) error {
	for d.hangs.Load() && testOver.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	if d.fails.Load() {
		return errors.New("read-only file system")
	}
	return nil
}

// startWithDisk starts a node whose Check writes to a disk.
func (e *election) startWithDisk(name string, d *disk) *elector {
	e.configure = func(c *nekton.Config) { c.Check = func(context.Context) error { return d.write(e.ctx) } }
	defer func() { e.configure = nil }()
	node := e.Start(name)
	e.WaitAgreed()
	return node
}

// campaignOn runs a leader that writes to a disk, and so hangs with it.
func (e *election) campaignOn(leases *Leases, ttl time.Duration, d *disk) {
	e.holds.Go(func() {
		_ = leases.Campaign(e.ctx, "job", ttl, func(ctx context.Context, token int64) error {
			for e.job.begin(ctx, leases.node.Name(), token); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				_ = d.write(e.ctx)
			}
			return nil
		})
	})
}

const (
	checkInterval = 5 * time.Second         // see nekton.Config.Check
	checkOverdue  = 5500 * time.Millisecond // until a call that hangs is a problem
)

func TestAnUnhealthyLeaderIsReplaced(t *testing.T) {
	const ttl = 5 * time.Second
	for name, hangs := range map[string]bool{"its Check fails": false, "its Check and its function hang": true} {
		t.Run(name, func(t *testing.T) {
			elect(t, "a b c", "a b c", func(e *election) {
				e.Delay(nektontest.Link{}, 10*time.Millisecond, 20*time.Millisecond)
				var d disk
				w := e.startWithDisk("w", &d)
				e.campaignOn(w.WhileHealthy(), ttl, &d)
				e.await(time.Second, "w")
				e.stand(ttl, "b")
				fault, limit := &d.fails, checkInterval+ttl*5/4
				if hangs {
					fault, limit = &d.hangs, limit+checkOverdue
				}
				fault.Store(true)
				if took := e.await(limit+10*time.Millisecond, "", "b"); took < ttl {
					t.Errorf("the leader has stepped down after %v", took)
				}
				e.await(ttl*3/2, "b")
				e.awaitHint(time.Second, "b", "a", "w")
				if e.log.Count("lease lost") != 1 || e.log.Count("until this node's Check passes") != 1 || e.log.Count("cannot acquire") > 0 {
					t.Errorf("want the loss and a warning about the Check in\n%s", &e.log)
				}

				e.Crash("b") // now all candidates are unhealthy
				token := e.job.last()
				if time.Sleep(time.Minute); e.job.last() != token {
					t.Fatal("the unhealthy node has been elected")
				}
				fault.Store(false)
				e.await(checkInterval+ttl/2, "w")
			})
		})
	}
}

func TestALeaderSurvivesChecksThatFailForLessThanATTL(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		var d disk
		e.campaignOn(e.startWithDisk("w", &d).WhileHealthy(), 6*time.Second, &d)
		e.await(time.Second, "w")
		token := e.job.last()
		for range 10 { // every other call fails
			d.fails.Store(!d.fails.Load())
			time.Sleep(checkInterval)
		}
		if e.job.now() != "w" || e.job.last() != token {
			t.Error("the leader has stepped down")
		}
	})
}

// One node holds a lease with the option, and one without.
func TestHealthMattersOnlyWithTheOption(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		var d disk
		w := e.startWithDisk("w", &d)
		regardless, _ := e.take("w", "regardless", time.Second)
		err := w.WhileHealthy().Hold(e.ctx, "job", time.Second, func(ctx context.Context, _ int64) error {
			d.fails.Store(true)
			if <-ctx.Done(); !errors.Is(context.Cause(ctx), ErrUnhealthy) {
				t.Errorf("the context ends with %v", context.Cause(ctx))
			}
			return nil
		})
		if !errors.Is(err, ErrLost) || !errors.Is(err, ErrUnhealthy) || !strings.Contains(err.Error(), "read-only file system") {
			t.Errorf("Hold returns %v", err)
		}
		ctx, cancel := context.WithTimeout(e.ctx, time.Minute)
		defer cancel()
		err = w.WhileHealthy().Hold(ctx, "job", time.Second, func(context.Context, int64) error { return nil })
		if !errors.Is(err, ErrUnhealthy) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Hold on an unhealthy node returns %v", err)
		}
		if e.take("w", "job", time.Second); regardless.Err() != nil {
			t.Errorf("without the option: %v", context.Cause(regardless))
		}
	})
}
