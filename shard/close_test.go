package shard

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// handlerGoroutines counts the goroutines that serve a topic, on all nodes of the caller's synctest bubble.
func handlerGoroutines() (count int) {
	synctest.Wait()
	dump := make([]byte, 16<<20)
	stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
	bubble := func(stack string) string {
		header, _, _ := strings.Cut(stack, "]")
		_, number, _ := strings.Cut(header, "synctest bubble ")
		return number
	}
	for _, stack := range stacks {
		if bubble(stack) == bubble(stacks[0]) && strings.Contains(stack, ".runHandler(") {
			count++
		}
	}
	return count
}

func TestCloseRemovesTheHandlerOfItsOwnGroupOnly(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		c, others := Config{Name: "jobs"}, handlerGoroutines()
		expect := func(when string, handlers int) {
			t.Helper()
			_, err := node.Ask(t.Context(), node.Name(), c.key("voter"), []byte("{}"))
			if got := handlerGoroutines() - others; got != handlers || errors.Is(err, nekton.ErrNoHandler) != (handlers == 0) {
				t.Errorf("%s: %d handlers, want %d; a request gets: %v", when, got, handlers, err)
			}
		}
		old := join(t, node, leases, c)
		expect("joined", 2)
		old.Close()
		expect("closed", 0)
		again := join(t, node, leases, c)
		old.Close()
		expect("joined again, and the old group closed twice", 2)
		again.Close()
		expect("both closed", 0)
	})
}

// issueAndClose makes a voter publish the next roster as the last thing that it does in the group.
func (w *world) issueAndClose(voter string) (number int64, took time.Duration) {
	g := w.group(voter)
	r := g.view.Load().roster
	r.Number++
	if err := g.adopt(r); err != nil {
		w.t.Fatal(err)
	}
	began := time.Now()
	g.Close()
	return r.Number, time.Since(began)
}

func TestARosterOutlastsAnIssuerThatClosesAtOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, oneWay := range []time.Duration{time.Millisecond, 50 * time.Millisecond} {
		t.Run(fmt.Sprint(oneWay), func(t *testing.T) {
			play(t, setup{members: 5, serves: true, routers: "abc"}, func(w *world) {
				w.Delay(nektontest.Link{}, oneWay/2, oneWay)
				w.Restart("a") // during its quiet period, no later roster can be issued without b
				time.Sleep(2 * time.Second)
				w.Cut(nektontest.Link{From: "b", To: "c", OneWay: true, Only: nektontest.UDP})
				number, _ := w.issueAndClose("b")
				_ = w.Stop("b")
				for name, a := range w.Running() {
					w.await("the roster on "+name, 2*time.Second, func() bool { return a.group.view.Load().Number >= number })
				}
			})
		})
	}
}

func TestAnUnreachableVoterDelaysCloseBriefly(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, setup{members: 4, serves: true, routers: "abc"}, func(w *world) {
		w.Cut(nektontest.Link{To: "c"})
		if _, took := w.issueAndClose("b"); took > 2*time.Second {
			w.t.Errorf("Close has taken %v", took)
		}
	})
}
