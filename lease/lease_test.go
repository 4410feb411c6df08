package lease

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// hours is how many hours of random faults are played.
func hours() uint64 {
	if os.Getenv("NEKTON_LONG") != "" {
		return 1000
	}
	return 2
}

// There is one holder at a time, with growing numbers, whatever fails. The clocks run 1 % apart and show other times, and the terms
// are other ones after a restart, as during a rollout.
func TestOneHolderThroughRandomFaults(t *testing.T) {
	testkit.SkipIfShort(t)
	const s = time.Second
	machines := map[string]machine{
		"a": {clock{0.995, aheadBy(s)}, []time.Duration{5 * s, 4 * s}},
		"b": {clock{1.005, nil}, []time.Duration{4 * s, 6 * s}},
		"c": {clock{0.995, aheadBy(-s)}, []time.Duration{5 * s}},
		"d": {clock{1.005, aheadBy(2 * s)}, []time.Duration{6 * s, 4 * s}},
	}
	var held, could time.Duration
	for seed := range hours() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := &job{}
				voters := []string{"a", "b", "c"}
				if seed%5 == 0 {
					voters = append(voters, "d", "e")
				}
				c := nektontest.NewCluster(t, working(j, machines), voters...)
				c.RandomFaults(seed, time.Hour, func() error {
					if len(c.Connected()) > len(voters)/2 {
						could += time.Second
						if j.now() != "" {
							held += time.Second
						}
					}
					return j.law()
				})
			})
		})
	}
	t.Logf("somebody held it in %.1f %% of the time in which a majority existed", 100*float64(held)/float64(could))
	if held < could*95/100 {
		t.Error("that is not enough")
	}
}

// wait waits until somebody holds the lease, or nobody.
func wait(t *testing.T, j *job, held bool) (took time.Duration) {
	t.Helper()
	began := time.Now()
	for (j.now() != "") != held {
		if time.Sleep(10 * time.Millisecond); time.Since(began) > time.Minute {
			t.Fatalf("after a minute, %q holds the lease", j.now())
		}
	}
	return time.Since(began)
}

// The context ends a tenth of the term before another node may begin.
func TestAHolderThatIsCutOffEndsBeforeTheNextBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		c := nektontest.NewCluster(t, working(j, nil), "a", "b", "c")
		if took := wait(t, j, true); took < MaxTerm || took > MaxTerm+2*time.Second {
			t.Errorf("the first holder begins after %v", took)
		}
		first := j.now()
		c.Split([]string{first})
		if took := wait(t, j, false); took < 3*time.Second || took > 5*time.Second {
			t.Errorf("the holder ends %v after it was cut off", took)
		}
		if took := wait(t, j, true); took < 400*time.Millisecond || took > 3*time.Second {
			t.Errorf("the next one begins %v after that", took)
		}
		if err := j.law(); err != nil || j.now() == first {
			t.Errorf("%s begins after %s: %v", j.now(), first, err)
		}
	})
}

// The others cannot know of a holder that is cut off, because they have just started. So they wait until it must have ended.
func TestVotersThatHaveForgottenALeaseLendNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		c := nektontest.NewCluster(t, working(j, nil), "a", "b", "c")
		wait(t, j, true)
		first := j.now()
		c.Split([]string{first})
		for name := range c.Running() {
			if name != first {
				c.Crash(name)
				c.Start(name)
			}
		}
		time.Sleep(time.Minute)
		if err := j.law(); err != nil || j.now() == first {
			t.Errorf("%s holds the lease after %s: %v", j.now(), first, err)
		}
	})
}

// The voters change, one after the other. The holder keeps the lease all the time, also if it votes no more.
func TestTheHolderStaysWhileVotersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		c := nektontest.NewCluster(t, working(j, nil), "a", "b", "c")
		c.Start("d")
		c.Start("e")
		wait(t, j, true)
		number := j.last()
		for _, voters := range []string{"a b c d", "a b c d e", "b c d e", "c d e", "c d e a"} {
			if err := c.Running()["a"].ChangeVoters(t.Context(), strings.Fields(voters)...); err != nil {
				t.Fatal(err)
			}
			time.Sleep(15 * time.Second) // until the new one lends, too
			if j.now() == "" || j.last() != number {
				t.Errorf("the holder has lost the lease, now that %s vote", voters)
			}
		}
	})
}

// An operator adds or removes a voter every minute. What starts has the list that was complete last.
type operator struct {
	sync.WaitGroup
	mu     sync.Mutex // guards what follows
	voters []string
	goal   []string // nil: there is no change under way
	tries  bool
	done   int
}

func (o *operator) now() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.voters)
}

// work goes on with a change, or begins one.
func (o *operator) work(at *worker, name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.tries {
		return
	}
	if o.goal == nil {
		o.goal = slices.Clone(o.voters)
		if i := slices.Index(o.goal, name); i < 0 {
			o.goal = append(o.goal, name)
		} else if len(o.goal) > 3 {
			o.goal = slices.Delete(o.goal, i, i+1)
		}
	}
	goal := slices.Clone(o.goal)
	o.tries = true
	o.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		err := at.ChangeVoters(ctx, goal...)
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.tries = false; err == nil {
			o.voters, o.goal = goal, nil
			o.done++
		}
	})
}

func TestOneHolderWhileVotersChange(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range hours() / 2 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j, o := &job{}, &operator{voters: []string{"a", "b", "c"}}
				start := working(j, nil)
				c := nektontest.NewCluster(t, func(c nekton.Config) (*worker, error) {
					c.Voters = o.now()
					return start(c)
				}, "a", "b", "c", "d", "e")
				last, random := time.Now(), rand.New(rand.NewPCG(seed, 1))
				c.RandomFaults(seed, time.Hour, func() error {
					if names := slices.Sorted(maps.Keys(c.Running())); len(names) > 0 && time.Since(last) > time.Minute {
						last = time.Now()
						o.work(c.Running()[names[random.IntN(len(names))]], string(rune('a'+random.IntN(5))))
					}
					return j.law()
				})
				o.Wait()
				if t.Logf("%d holders, %d changes", j.holders, o.done); o.done < 10 {
					t.Error("that are few changes")
				}
			})
		})
	}
}

// Two changes follow each other so fast that the new majority has never heard of the holder, which is cut off with the old one.
func TestVotersThatAreNewLendNothingAtFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		c := nektontest.NewCluster(t, working(j, nil), "a", "b", "c")
		if wait(t, j, true); j.now() == "c" {
			c.Running()["c"].stop() // it still votes
			wait(t, j, false)
			wait(t, j, true)
		}
		first := j.now()
		c.Start("d")
		c.Start("e")
		c.WaitAgreed()
		c.Split([]string{"a", "b"})
		time.Sleep(MaxTerm)
		for _, voters := range []string{"a b c d", "a b c d e"} {
			for _, w := range c.Running() {
				w.SetVoters(strings.Fields(voters)...)
			}
		}
		time.Sleep(time.Minute)
		if err := j.law(); err != nil || j.now() <= "b" {
			t.Errorf("%s holds the lease after %s: %v", j.now(), first, err)
		}
	})
}

func TestALeaseThatIsGivenBackIsFreeAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		c := nektontest.NewCluster(t, working(j, nil), "a", "b", "c")
		wait(t, j, true)
		first := j.now()
		c.Running()[first].stop()
		synctest.Wait()
		if took := wait(t, j, true); took > time.Second || j.now() == first {
			t.Errorf("%s begins after %v", j.now(), took)
		}
	})
}

// A machine that was suspended has a steady clock that knows nothing of it.
func TestAHolderGivesUpWhenOneClockSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		ahead := aheadBy(0)
		machines := map[string]machine{"a": {clock: clock{ahead: ahead}}}
		c := nektontest.NewCluster(t, working(j, machines), "a", "b", "c")
		for wait(t, j, true); j.now() != "a"; wait(t, j, true) {
			c.Running()[j.now()].stop() // it still votes
			wait(t, j, false)
		}
		number := j.last()
		ahead.Store(int64(-time.Hour))
		time.Sleep(time.Minute)
		if j.now() != "a" || j.last() != number {
			t.Error("the wall clock was put back, and the holder gave up")
		}
		ahead.Store(0)
		time.Sleep(100 * time.Millisecond)
		if j.now() == "a" && j.last() == number {
			t.Error("the wall clock says that an hour has passed, and the holder goes on")
		}
	})
}

func TestNumbersGrowAfterAllVotersHaveRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		machines := map[string]machine{"a": {clock: clock{ahead: aheadBy(4900 * time.Millisecond)}}}
		c := nektontest.NewCluster(t, working(j, machines), "a", "b", "c")
		for range 5 {
			wait(t, j, true)
			for _, name := range []string{"a", "b", "c"} {
				c.Crash(name)
			}
			wait(t, j, false)
			c.Start("b") // without the one whose clock is ahead
			c.Start("c")
			wait(t, j, true)
			if err := j.law(); err != nil {
				t.Fatal(err)
			}
			c.Start("a")
			time.Sleep(time.Minute)
		}
	})
}

func TestHoldSaysWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.WaitAgreed()
		a := c.Running()["a"]
		leases := New(a)
		holdNamed := func(name string, term time.Duration) error {
			ctx, cancel := context.WithTimeoutCause(t.Context(), 30*time.Second, errors.New("no patience"))
			defer cancel()
			return leases.Hold(ctx, name, term, func(context.Context, int64) error { return errors.New("it was called") })
		}
		hold := func(term time.Duration) error { return holdNamed("job", term) }
		expect := func(err error, is error, text string) {
			t.Helper()
			if is != nil && !errors.Is(err, is) || !strings.Contains(fmt.Sprint(err), text) {
				t.Errorf("%v\nis not %v, or does not say %q", err, is, text)
			}
		}
		expect(hold(time.Minute), ErrConfig, `hold "job": invalid configuration: TTL 1m0s is not between 1s and 10s`)
		expect(hold(0), ErrConfig, "TTL 0s")
		expect(holdNamed(strings.Repeat("x", 256), time.Second), ErrConfig, "the name has 256 bytes, the limit is 255")
		expect(leases.Hold(t.Context(), "job", time.Second, nil), ErrConfig, "the function is nil")
		expect(hold(5*time.Second), context.DeadlineExceeded, `no handler for topic "nekton/lease"`)
		New(c.Running()["b"])
		New(c.Running()["c"])
		expect(hold(5*time.Second), nil, "it was called")
		c.Running()["b"].SetVoters("a", "b")
		c.Crash("c")
		expect(hold(5*time.Second), context.DeadlineExceeded, `no quorum: of the voters ["a" "b" "c"], ["b" "c"] are down`)
		a.SetVoters()
		expect(hold(5*time.Second), ErrConfig, "set Config.Voters")
		a.SetVoters("a")
		a.Kill()
		expect(hold(5*time.Second), net.ErrClosed, "")
	})
}

// A program may close its nodes first, and then wait for the goroutines that hold leases.
func TestHoldEndsWithItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		ended := make(chan error, 3)
		for _, node := range c.Running() {
			leases := New(node)
			go func() {
				err := ErrLost
				for errors.Is(err, ErrLost) {
					err = leases.Hold(context.Background(), "job", MaxTerm, func(ctx context.Context, _ int64) error { <-ctx.Done(); return nil })
				}
				ended <- err
			}()
		}
		time.Sleep(time.Minute)
		for _, node := range c.Running() {
			_ = node.Close()
		}
		closed := time.Now()
		for range 3 {
			if err := <-ended; !errors.Is(err, net.ErrClosed) || time.Since(closed) > 2*time.Second {
				t.Errorf("%v after the nodes were closed: %v", time.Since(closed), err)
			}
		}
	})
}

// If the lease ends before the function, Hold says so, whatever the function returns.
func TestHoldSaysThatTheLeaseWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		leases := map[string]*Leases{}
		for name, node := range c.Running() {
			leases[name] = New(node)
		}
		err := leases["a"].Hold(t.Context(), "job", time.Second, func(ctx context.Context, _ int64) error {
			c.Split([]string{"a"})
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), ErrLost) {
				t.Errorf("the context ends with %v", context.Cause(ctx))
			}
			return nil
		})
		if !errors.Is(err, ErrLost) {
			t.Error(err)
		}
		c.Split()
		time.Sleep(10 * time.Second)
		err = leases["a"].Hold(t.Context(), "job", time.Second, func(ctx context.Context, _ int64) error {
			c.Running()["a"].Kill()
			<-ctx.Done()
			return net.ErrClosed
		})
		if !errors.Is(err, ErrLost) || !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
}
