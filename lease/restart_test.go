package lease

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
)

func TestAVoterThatHasJustStartedRenewsOnlyForAHolderAndSaysSo(t *testing.T) {
	l := newLender(moment{})
	r := request{Lease: "job", To: "x", Term: time.Second, Number: 1}
	if _, err := l.answer(moment{steady: time.Second}, stable(), "node", r); err == nil {
		t.Error("round 2 was granted")
	}
	r.Renewal = true
	for at := time.Second; at <= MaxTerm; at += time.Second / 2 {
		if got, err := l.answer(moment{steady: at}, stable(), "node", r); err != nil || got.QuietFor != MaxTerm-at {
			t.Errorf("after %v: got %+v, %v", at, got, err)
		}
	}
}

// The latest grant of b was requested at time 0, and is good for 4.5 s. Then b restarts, and renews together with a and c.
// Without b, the latest quorum includes an earlier renewal of e, and the lease ends before the test does.
func TestAHolderCountsARestartedVoterOnlyIfItsGrantWasStillValid(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name              string
		voter             string
		started, answered time.Duration
		counts            bool
	}{
		{"it is back at once", "b", 1000 * ms, 3000 * ms, true},
		{"it starts in time, and answers later", "b", 4400 * ms, 6000 * ms, true},
		{"it starts too late", "b", 4500 * ms, 6000 * ms, false},
		{"its clock may be fast", "b", 4490 * ms, 6000 * ms, false},
		{"it has never renewed", "d", 1000 * ms, 3000 * ms, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock := systemClock()
			h := holderWith(clock, clock())
			time.AfterFunc(test.answered+4*time.Second, func() { h.stop(nil) })
			renew := func(voter string, quietFor time.Duration) {
				h.note([]string{"a", "b", "c", "d", "e"}, vote{voter: voter, sent: clock(), quietFor: quietFor})
			}
			renew("b", 0)
			time.AfterFunc(test.answered-600*ms, func() { renew("c", 0); renew("e", 0) })
			time.AfterFunc(test.answered, func() { renew(test.voter, MaxTerm-(test.answered-test.started)); renew("a", 0) })
			time.AfterFunc(2*time.Second, func() { renew("a", 0); renew("c", 0); renew("e", 0) })
			time.AfterFunc(test.answered+100*ms, func() { renew("c", 0) })
			if err := h.watch(); (err == nil) != test.counts {
				t.Errorf("%s: got %v", test.name, err)
			}
		})
	}
}

// The holder's list changes from a, b, c to c, d, e. Renewals of a under the first and of d under the second are no quorum of either.
func TestRenewalsUnderDifferentVoterListsDoNotAddUp(t *testing.T) {
	before, after := []string{"a", "b", "c"}, []string{"c", "d", "e"}
	for _, test := range []struct {
		name   string
		voters []string
		voter  string
		lasts  time.Duration
	}{
		{"one list", before, "c", 7500 * time.Millisecond},
		{"a new voter", after, "d", 4500 * time.Millisecond},
		{"a voter of both lists", after, "c", 4500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock := systemClock()
			h := holderWith(clock, clock())
			time.Sleep(3 * time.Second)
			h.note(before, vote{voter: "a", sent: clock()})
			h.note(test.voters, vote{voter: test.voter, sent: clock()})
			if err := h.watch(); err != ErrLost || clock().steady != test.lasts {
				t.Errorf("%s: %v after %v, want the end of the lease after %v", test.name, err, clock().steady, test.lasts)
			}
		})
	}
}

// The voter c stops at any point between two renewals. After its return, the holder needs its vote.
func TestAVoterCountsAfterADowntimeUpToTheBound(t *testing.T) {
	testkit.SkipIfShort(t)
	ttls, phases := []time.Duration{time.Second}, 4
	if os.Getenv("NEKTON_LONG") != "" {
		ttls, phases = []time.Duration{time.Second, 2 * time.Second, 5 * time.Second}, 32
	}
	for _, w := range worlds.Lossless() {
		for _, ttl := range ttls {
			down := ttl*65/100 - ttl/50 - 2*w.RoundTrip(1, 2)
			for phase := range phases {
				electIn(t, w.Place, "a b c", "a b c", func(e *election) {
					held, _ := e.take("b", "job", ttl)
					time.Sleep(ttl + ttl/4*time.Duration(phase)/time.Duration(phases))
					e.Crash("c")
					time.Sleep(down)
					e.Start("c")
					time.Sleep(ttl/2 + 2*time.Second)
					e.Crash("a")
					time.Sleep(ttl)
					if held.Err() != nil {
						e.t.Errorf("%s, TTL %v, down for %v: %v", w.Name, ttl, down, context.Cause(held))
					}
				})
			}
		}
	}
}
