package diagnosis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

const ms = time.Millisecond

// sweep returns a few values for the gate, and with NEKTON_LONG the whole range that they span.
func sweep(step time.Duration, few ...time.Duration) (all []time.Duration) {
	if os.Getenv("NEKTON_LONG") == "" {
		return few
	}
	for d := few[0]; d <= few[len(few)-1]; d += step {
		all = append(all, d)
	}
	return all
}

// eachRun runs doctor several times, so that it meets different phases of a member's turns.
func (w *world) eachRun(from report.Source, check func(found []report.Finding)) {
	for run := range 4 {
		time.Sleep(10*time.Second + time.Duration(run)*170*ms)
		check(w.doctor(from))
	}
}

// expectStarved wants the CPU of one member to be named, and no other cause.
func (w *world) expectStarved(from report.Source, name string) {
	w.eachRun(from, func(found []report.Finding) {
		s := situation{Truths: []truth{starvation(name)}}
		if verdict := judge(s, found); verdict != "right" {
			w.t.Errorf("%s:\n%s", verdict, describe(found))
		}
	})
}

func TestAStarvedMemberIsNamed(t *testing.T) {
	for _, wait := range sweep(250*ms, 500*ms, 1500*ms, 2500*ms, 9*time.Second) {
		for _, size := range []int{3, 12} {
			t.Run(fmt.Sprint(wait, " of ", size), func(t *testing.T) {
				play(t, false, size, 3, func(w *world) {
					w.starve("n02", wait)
					w.expectStarved(w.client("laptop", "n00"), "n02")
				})
			})
		}
	}
}

func TestAStarvedMemberIsNamedIfDoctorAsksIt(t *testing.T) {
	for _, wait := range sweep(250*ms, 500*ms, 1500*ms, 3500*ms) {
		t.Run(wait.String(), func(t *testing.T) {
			play(t, false, 5, 3, func(w *world) {
				w.starve("n02", wait)
				w.expectStarved(w.client("laptop", "n02"), "n02")
			})
		})
	}
}

// The client's plain ping after the timeout is acked in time.
func TestALateAnswerIsNoMTUBlackHole(t *testing.T) {
	play(t, false, 3, 3, func(w *world) {
		w.starve("n02", 900*ms)
		ctx, cancel := context.WithTimeout(w.t.Context(), 300*ms)
		defer cancel()
		if _, err := w.client("laptop", "n02").Inspect(ctx, "", report.Question{Try: true}); !errors.Is(err, report.ErrHangs) {
			t.Errorf("got %v, want ErrHangs", err)
		}
	})
}

// A member that runs memberlist reports no waits.
func TestAStarvedMemberThatReportsNoStallIsNoNetworkFault(t *testing.T) {
	for _, wait := range sweep(250*ms, 1500*ms, 2500*ms) {
		for _, asked := range []string{"n00", "n02"} {
			t.Run(fmt.Sprint(wait, " at ", asked), func(t *testing.T) {
				play(t, false, 5, 3, func(w *world) {
					w.starve("n02", wait)
					clear(w.waits)
					w.eachRun(w.client("laptop", asked), func(found []report.Finding) {
						for _, f := range found {
							if strings.Contains(f.Do, "firewall") && !strings.Contains(f.Do, "CPU") || strings.Contains(f.What, "blocked") {
								t.Error(f.What)
							}
						}
					})
				})
			})
		}
	}
}

func (w *world) expectAmong(found []report.Finding, kind, blamed string) {
	w.t.Helper()
	if !slices.ContainsFunc(found, func(f report.Finding) bool { return f.Kind == kind && slices.Equal(f.Members, []string{blamed}) }) {
		w.t.Errorf("want %q about %s, got\n%s", kind, blamed, describe(found))
	}
}

func TestAFirewallStaysVisible(t *testing.T) {
	circumstances := map[string]func(*world){
		"on a loaded host":        func(w *world) { w.starve("n03", 500*ms) },
		"beside a starved member": func(w *world) { w.starve("n02", 2*time.Second) },
		"at a long round trip":    func(w *world) { w.Delay(link{To: "n03"}, 225*ms, 225*ms) },
		"after a pause of all nodes": func(w *world) {
			for _, name := range w.names {
				w.waits[name] = 3 * time.Second
			}
		},
	}
	for name, prepare := range circumstances {
		for kind, blocked := range map[string]link{"UDP blocked": {Only: nektontest.UDP}, "TCP blocked": {Only: nektontest.TCP}} {
			t.Run(kind+" "+name, func(t *testing.T) {
				play(t, false, 5, 3, func(w *world) {
					prepare(w)
					blocked.To = "n03"
					w.Cut(blocked)
					w.eachRun(w.client("laptop", "n00"), func(found []report.Finding) { w.expectAmong(found, kind, "n03") })
				})
			})
		}
	}
}

// missing is a source to which one member does not respond in time.
type missing struct {
	report.Source
	name string
}

func (s missing) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := s.Source.Inspect(ctx, address, q)
	if a.Name == s.name {
		return report.Answer{}, report.ErrHangs
	}
	return a, err
}

func TestAStallIsReportedIfTheMemberAnswersOnlyOnce(t *testing.T) {
	play(t, false, 5, 3, func(w *world) {
		w.waits["n03"] = 2 * time.Second
		client := w.client("laptop", "n00")
		answered, missed := w.askAll(client), w.askAll(missing{client, "n03"})
		w.expectAmong(answered.Findings(missed), "process stalling", "n03")
		w.expectAmong(missed.Findings(answered), "process stalling", "n03")
	})
}

// The member is suspected in each pause, and refutes that after its peers have begun their tests.
func TestAFirewallStaysVisibleAfterARefutation(t *testing.T) {
	play(t, false, 5, 3, func(w *world) {
		w.Cut(link{To: "n03", Only: nektontest.UDP})
		time.Sleep(20 * time.Second)
		w.Pause("n03")
		isSuspect := func() bool { return w.nodes["n00"].Stats().Suspect > 0 }
		testkit.Until(w.t, time.Minute, 10*ms, "n03 is suspect", isSuspect)
		time.AfterFunc(100*ms, func() { w.Pause() })

		a, err := w.nodes["n00"].Inspect(w.t.Context(), "", report.Question{Try: true})
		if m, _ := a.Sees("n03"); err != nil || m.Path != report.NoPackets {
			w.t.Errorf("got %+v, %v", m, err)
		}
	})
}
