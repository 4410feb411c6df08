package shard

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// staggerCheckIns restarts the members one by one, so that their check-ins are not in step.
func (w *world) staggerCheckIns(members ...string) {
	for i, name := range members {
		time.Sleep(time.Duration(i+1) * 310 * time.Millisecond)
		w.Restart(name)
		time.Sleep(4 * ttl)
	}
	w.await("all keys", 3*ttl, w.allRun)
}

// excludedIn waits, and returns the members that any voter has excluded meanwhile.
func (w *world) excludedIn(d time.Duration) map[string]string {
	excluded := map[string]string{}
	for range d / tick {
		time.Sleep(tick)
		for _, a := range w.Running() {
			if a.group != nil {
				maps.Copy(excluded, a.group.Stats().Excluded)
			}
		}
	}
	return excluded
}

// Outages of about 4 s are the hard ones: they end the tenures of some members, but cost no voter its quorum.
func TestAnOutageOfTheWholeNetworkExcludesNoMember(t *testing.T) {
	testkit.SkipIfShort(t)
	from, to, step := 3400*time.Millisecond, 5*time.Second, 400*time.Millisecond
	if os.Getenv("NEKTON_LONG") != "" {
		from, to, step = time.Second, 12*time.Second, 100*time.Millisecond
	}
	for name, s := range map[string]setup{
		"five members":       {members: 5, serves: true},
		"two members":        {members: 4, serves: true, routers: "bc"},
		"members and agents": {members: 7, serves: true, hasAgents: true},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, s, func(w *world) {
				w.staggerCheckIns(strings.Split("abcdefg"[3:s.members], "")...)
				for outage := from; outage <= to; outage += step {
					heal := w.Cut(nektontest.Link{})
					time.Sleep(outage)
					heal()
					if excluded := w.excludedIn(4 * ttl); len(excluded) > 0 {
						w.t.Errorf("an outage of %v has excluded %v", outage, excluded)
						time.Sleep(2 * probation)
					}
					w.await("all keys", ttl, w.allRun)
				}
			})
		})
	}
}

// The outage ends at the moment when a voter loses quorum, which it then regains before its judge's next tick. It has declared all members
// failed, and hears from d a little later than from the other voters. That is no crash of d, and does not add up to one either.
func TestAnOutageThatCostsQuorumForAMomentExcludesNoMember(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true, routers: "bc"}, func(w *world) {
		for round := range 2 * maxOutages {
			voter := w.Running()["abc"[round%3:][:1]]
			heal := w.Cut(nektontest.Link{})
			healD := w.Cut(nektontest.Link{To: "d"})
			testkit.Until(w.t, 2*ttl, time.Millisecond, "the loss of quorum", func() bool { return !voter.InMajority() })
			heal()
			time.Sleep(2 * tick)
			healD()
			if excluded := w.excludedIn(2 * ttl); len(excluded) > 0 {
				w.t.Fatalf("outage %d has excluded %v", round, excluded)
			}
			w.await("all keys", ttl, w.allRun)
		}
	})
}

// Those hosts fall silent as in an outage of the network, but their keys must not wait for Grace.
func TestKeysFailOverAfterTheLossOfMostHosts(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, test := range []struct {
		lost                  string
		forgivenPause, within time.Duration
	}{
		{"d", 0, 2 * ttl},
		{"def", 0, 2 * ttl},
		{"defghi", 0, 2 * ttl},
		{"defg", time.Minute, 2 * ttl},
		{"defgh", time.Minute, 5 * ttl}, // The voters forget the sessions before the failure detector has decided.
	} {
		t.Run(fmt.Sprint(len(test.lost), " of 9"), func(t *testing.T) {
			play(t, setup{members: 9, serves: true, timing: nekton.Timing{ForgivenPause: test.forgivenPause}}, func(w *world) {
				time.Sleep(3 * ttl)
				began := time.Now()
				for name := range strings.SplitSeq(test.lost, "") {
					w.Cut(nektontest.Link{To: name})
					w.Crash(name)
				}
				w.await("all keys", test.within, w.allRun)
				w.t.Logf("the keys run again after %v", time.Since(began))
			})
		})
	}
}
