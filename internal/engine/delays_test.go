package engine_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/nektontest"
)

const stallWarning = "this process has stalled"

func (b *bare) expectWorstDelay(e *engine.Engine, want, wantAge time.Duration) {
	b.Helper()
	e.Read(func(now time.Duration, _ *node.Node) {
		var age time.Duration
		worst, stalled := e.WorstDelay(now)
		if !stalled.IsZero() {
			age = time.Since(stalled)
		}
		if worst != want || age != wantAge {
			b.Errorf("the worst delay is %v, with a stall %v ago, want %v and %v", worst, age, want, wantAge)
		}
	})
}

func TestOneStallIsLoggedOnceAndThenForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bare{T: t}
		e := b.start(node.Config{Name: "a"}, 10)
		b.expectAfterAMinute(0, stallWarning)
		b.expectWorstDelay(e, 0, 0)

		e.BeLate(400 * time.Millisecond)
		b.expectAfterAMinute(0, stallWarning)
		b.expectWorstDelay(e, 400*time.Millisecond, 0)

		e.BeLate(3 * time.Second)
		b.expectAfterAMinute(1, stallWarning)
		b.expectWorstDelay(e, 3*time.Second, time.Minute)
		b.expectAfterAMinute(1, "delay=3s")
		b.expectWorstDelay(e, 0, 0)
	})
}

// The faults are real, but a node that stalls cannot know that.
func TestANodeThatStallsBlamesNoNetwork(t *testing.T) {
	for name, cut := range map[string]nektontest.Link{"relays": {From: "a", To: "c"}, "path tests": {To: "a", Only: nektontest.UDP}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bare{T: t}
				var engines []*engine.Engine
				for _, name := range []string{"a", "b", "c"} {
					engines = append(engines, b.start(node.Config{Name: name}, 10))
				}
				for _, e := range engines[1:] {
					if err := e.Join(t.Context(), "a", engines[0].Self().Addr); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(10 * time.Second)
				blames := func() int { return b.log.Count("only through relays") + int(b.pathTests.Load()) }

				b.Cut(cut)
				for range 17 {
					for _, e := range engines {
						e.BeLate(time.Second)
					}
					time.Sleep(10 * time.Second)
				}
				if b.log.Count(stallWarning) != 3*len(engines) || blames() > 0 {
					t.Errorf("want a stall in each of three minutes, and nothing else; got %d path tests and\n%s", b.pathTests.Load(), &b.log)
				}
				time.Sleep(time.Minute)
				if blames() == 0 {
					t.Errorf("the fault is still ignored after the stalls:\n%s", &b.log)
				}
			})
		})
	}
}
