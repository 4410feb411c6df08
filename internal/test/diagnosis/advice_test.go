package diagnosis

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

func otherKey() [][]byte { return [][]byte{[]byte("0123456789abcdef")} }

// lostQuorum returns the first problem of n00, which has to be that it lacks quorum.
func (w *world) lostQuorum() report.Finding {
	w.t.Helper()
	found := w.doctor(w.client("n00", "n00"))
	if len(found) == 0 || found[0].Kind != report.QuorumLost {
		w.t.Fatalf("got\n%s", describe(found))
	}
	return found[0]
}

const mayHaveQuorum = "restarted with another key or cluster name may have quorum"

func (w *world) expectNoRiskyAdvice() {
	w.t.Helper()
	found := w.doctor(w.client("n00", "n00"))
	w.expectNames(strings.ToLower(describe(found)), "quorum")
	for _, f := range found {
		lacksWarning := strings.Contains(f.Do, "SetVoters") && !strings.Contains(f.Do, mayHaveQuorum)
		if lacksWarning || strings.Contains(f.What, "exited") || strings.Contains(f.Do, "You may treat") {
			w.t.Errorf("%s\n%s", f.What, f.Do)
		}
	}
}

// Two of three voters restart with other settings, and have quorum together.
func TestVotersThatMayRunAreNotCalledStopped(t *testing.T) {
	for name, other := range map[string]settings{"key": {keys: otherKey()}, "cluster": {cluster: "new"}} {
		for _, isGraceful := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", graceful: ", isGraceful), func(t *testing.T) {
				play(t, false, 3, 3, func(w *world) {
					for _, name := range w.names[1:] {
						w.stop(name, isGraceful)
						time.Sleep(2 * time.Second)
						w.start(name, other)
					}
					time.Sleep(time.Minute)
					w.expectNoRiskyAdvice()
					if os.Getenv("NEKTON_LONG") != "" { // after an hour, no node tests a failed member
						time.Sleep(time.Hour)
						w.expectNoRiskyAdvice()
					}
				})
			})
		}
	}
}

func TestVotersAreStoppedOnlyWhileTheirPortsRefuse(t *testing.T) {
	play(t, false, 3, 3, func(w *world) {
		w.stop("n01", false)
		w.stop("n02", false)
		time.Sleep(time.Minute)
		if f := w.lostQuorum(); !strings.HasSuffix(f.What, "n01,n02 (process exited)") || strings.Contains(f.Do, mayHaveQuorum) {
			w.t.Errorf("both refuse: %s\n%s", f.What, f.Do)
		}

		w.Cut(link{To: "n02"})
		time.Sleep(time.Minute)
		f := w.lostQuorum()
		w.expectNames(f.What, "n01 (process exited); n02 (has not rejoined)")
		w.expectNames(f.Do, ". n02 may be running", mayHaveQuorum)
	})
}

// The alert NektonRefuses relies on this. The log has only the first sender, which was an operator with an old key.
func TestDoctorNamesTheLatestRejectedSender(t *testing.T) {
	play(t, false, 3, 3, func(w *world) {
		operator := nekton.Config{Network: w.Host("laptop"), Keys: otherKey()}
		if _, err := operator.Inspect(w.t.Context(), "n00", report.Question{}); !errors.Is(err, nekton.ErrRefused) {
			w.t.Fatal(err)
		}
		w.start("worker", settings{keys: otherKey()})
		time.Sleep(12 * time.Minute)
		w.expectAmong(w.doctor(w.client("n00", "n00")), "traffic rejected", w.nodes["worker"].Report().Addr.Addr().String())
	})
}

func TestOneCrashedVoterGetsItsRemedyInASentence(t *testing.T) {
	eachAPI(t, "of three", func(w *world) {
		w.stop("n02", false)
		time.Sleep(time.Minute)
		found := w.doctor(w.client("n00", "n00"))
		w.expectAmong(found, "process exited", "n02")
		for _, f := range found {
			// Unlike ChangeVoters, UpdateCluster asks no quorum, so its advice keeps its condition.
			remedy, _, _ := strings.Cut(f.Do, ". Only if all missing voters (n02) are stopped: to retire a node, call UpdateCluster")
			if strings.Contains(remedy, ". ") || strings.Contains(f.Do, "two conditions") {
				w.t.Error(f.Do)
			}
		}
	})
}

func TestANodeThatHasNeverJoinedLeadsWithThat(t *testing.T) {
	play(t, false, 3, 3, func(w *world) {
		w.stop("n02", true)
		w.start("n02", settings{keys: otherKey()})
		time.Sleep(time.Minute)
		if found := w.doctor(w.nodes["n02"]); len(found) < 2 || found[0].Kind != "not joined" || found[1].Kind != report.QuorumLost {
			w.t.Errorf("got\n%s", describe(found))
		}
		if headline := w.headline("n02"); headline != "Not joined" {
			w.t.Errorf("the dashboard says %q", headline)
		}
	})
}
