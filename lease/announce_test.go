package lease

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// awaitHint waits until the nodes name the holder, or none if that is empty.
func (e *election) awaitHint(limit time.Duration, holder string, names ...string) (took time.Duration) {
	e.t.Helper()
	began := time.Now()
	for _, name := range names {
		node := e.Running()[name]
		for hint, _ := node.LeaseHint("job"); hint.Holder != holder; hint, _ = node.LeaseHint("job") {
			if time.Sleep(10 * time.Millisecond); time.Since(began) > limit {
				e.t.Fatalf("after %v, %s names %q as the holder, want %q", limit, name, hint.Holder, holder)
			}
		}
	}
	return time.Since(began)
}

// Among five members, a hint ends 1 s after a release or a crash, and 3 s after a pause or a partition. Among more, a suspicion takes
// longer.
//
// d holds the lease and has no successor. Neither it nor the observer e votes.
func TestAHintEndsSoonAfterTheLease(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(e *election, release func())
		limit time.Duration
	}{
		"release":   {func(_ *election, release func()) { release() }, time.Second},
		"crash":     {func(e *election, _ func()) { e.Crash("d") }, time.Second},
		"restart":   {func(e *election, _ func()) { e.restart("d") }, time.Second},
		"pause":     {func(e *election, _ func()) { e.Pause("d") }, 3 * time.Second},
		"partition": {func(e *election, _ func()) { e.Split([]string{"d"}) }, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			elect(t, "a b c", "a b c d e", func(e *election) {
				ctx, release := context.WithCancel(e.ctx)
				defer release()
				d := e.Running()["d"]
				e.holds.Go(func() {
					_ = d.Hold(ctx, "job", MaxTerm, func(ctx context.Context, token int64) error {
						if hint, _ := d.LeaseHint("job"); hint.Holder != "d" || hint.Token != token {
							t.Errorf("the holder with token %d has the hint %+v", token, hint)
						}
						<-ctx.Done()
						return nil
					})
				})
				e.awaitHint(time.Second, "d", "a", "e")
				test.fault(e, release)
				t.Log(e.awaitHint(test.limit, "", "a", "e"))
				time.Sleep(2 * MaxTerm)
				e.Pause()
				e.Split()
				e.WaitAgreed()
				time.Sleep(time.Second)
				e.awaitHint(0, "", "a", "b", "c", "e")
			})
		})
	}
}

func TestAWatchAndTheLogFollowAFailover(t *testing.T) {
	elect(t, "a b c", "a b c d", func(e *election) {
		ctx, stop := context.WithCancel(e.ctx)
		holders, observer := make(chan []string), e.Running()["d"]
		go func() {
			var names []string
			for hint := range observer.WatchLease(ctx, "job") {
				names = append(names, hint.Holder)
			}
			holders <- names
		}()
		time.Sleep(time.Second)
		e.stand(5*time.Second, "a")
		e.awaitHint(time.Second, "a", "d")
		e.stand(5*time.Second, "b")
		e.Split([]string{"a"})
		e.awaitHint(2*MaxTerm, "b", "d")
		time.Sleep(time.Minute)
		stop()
		if got := <-holders; !slices.Equal(got, []string{"", "a", "", "b"}) && !slices.Equal(got, []string{"", "a", "b"}) {
			t.Errorf("the watch had the holders %q", got)
		}
		if e.log.Count(`lease acquired" lease=job token=`) != 2 || e.log.Count("lease lost") != 1 || e.log.Count(errExpired.Error()) != 1 {
			t.Errorf("want two acquisitions, and a loss with its reason, in\n%s", &e.log)
		}
		a, b := e.Running()["a"].Stats(), e.Running()["b"].Stats()
		if got := fmt.Sprint(a.LeasesHeld, a.LeasesAcquired, a.LeasesLost, b.LeasesHeld, b.LeasesAcquired, b.LeasesLost); got != "0 1 1 1 1 0" {
			t.Errorf("a and b hold, have acquired and have lost %s", got)
		}
	})
}

// The function may take long to stop. The node must not claim the lease meanwhile.
func TestAHintEndsWithTheLeaseAndNotWithTheFunction(t *testing.T) {
	elect(t, "a b c", "a b c d", func(e *election) {
		a := e.Running()["a"]
		e.holds.Go(func() {
			_ = a.Hold(e.ctx, "job", time.Second, func(context.Context, int64) error { <-e.ctx.Done(); return nil })
		})
		e.awaitHint(time.Second, "a", "d")
		e.Crash("b")
		e.Crash("c")
		e.awaitHint(2*time.Second, "", "a", "d")
	})
}

func TestCampaignStandsAgainOnlyAfterALoss(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		a := e.Running()["a"]
		var terms atomic.Int32
		ofAnotherLease := fmt.Errorf("inner: %w", ErrLost)
		err := a.Campaign(e.ctx, "job", time.Second, func(ctx context.Context, _ int64) error {
			switch terms.Add(1) {
			case 2:
				return ofAnotherLease
			case 3:
				return nil
			}
			e.Split([]string{"a"})
			<-ctx.Done()
			e.Split()
			return ctx.Err()
		})
		if err != ofAnotherLease || terms.Load() != 2 || e.log.Count("lease lost") != 1 {
			t.Errorf("Campaign returns %v after %d terms, want the function's error after 2", err, terms.Load())
		}

		lead := func(context.Context, int64) error { return nil }
		if err := a.Campaign(e.ctx, "job", 15*time.Second, lead); !errors.Is(err, ErrConfig) {
			t.Errorf("with a TTL of 15 s, Campaign returns %v", err)
		}
		a.SetVoters()
		if err := a.Campaign(e.ctx, "job", time.Second, lead); !errors.Is(err, ErrConfig) {
			t.Errorf("without voters, Campaign returns %v", err)
		}
	})
}

// The voter c and the non-voter d never hear that a has followed the change, and its earlier list would be a loser.
func TestAHintCrossesABrokenLinkAfterAChangeOfVoters(t *testing.T) {
	elect(t, "a", "a b c d", func(e *election) {
		e.Cut(nektontest.Link{From: "a", To: "c"})
		e.Cut(nektontest.Link{From: "a", To: "d"})
		if err := e.Running()["b"].ChangeVoters(e.ctx, "a", "b", "c"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * MaxTerm)
		e.stand(5*time.Second, "a")
		e.awaitHint(MaxTerm, "a", "a", "b", "c", "d")
	})
}

// Unlike ChangeVoters, SetVoters does not reach a, whose list is thus a true loser. Without TCP, a goes on holding the lease.
func TestALosersHintIsIgnoredAfterSetVoters(t *testing.T) {
	elect(t, "a", "a b c d", func(e *election) {
		e.stand(5*time.Second, "a")
		e.awaitHint(time.Second, "a", "a", "b", "c", "d")
		e.Cut(nektontest.Link{To: "a", Only: nektontest.TCP})
		for _, name := range []string{"b", "c", "d"} {
			e.Running()[name].SetVoters("a", "b", "c")
		}
		e.awaitHint(5*time.Second, "", "b", "c", "d")
		e.awaitHint(0, "a", "a")
	})
}
