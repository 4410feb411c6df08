//go:build go1.25

package chaos

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var (
	onlySeed  = flag.Uint64("seed", 0, "run only this seed")
	firstSeed = flag.Uint64("from", 1, "the first seed")
	seedCount = flag.Uint64("seeds", 12, "how many seeds to run")
	budget    = flag.Duration("for", 0, "run seeds for this much real time, instead of a fixed number")
)

func TestGuaranteesHold(t *testing.T) {
	if total := runSeeds(t, nil); total.seeds >= enoughSeeds {
		for _, name := range invariants() {
			if total.checked[name] == 0 {
				t.Errorf("the assumptions of %q never held in %d seeds, so it was not checked", name, total.seeds)
			}
		}
	}
}

// enoughSeeds is the number of seeds within which every invariant must have been checked.
const enoughSeeds = 200

// runSeeds runs the seeds that the flags select. Unless old is nil, some processes run that release.
func runSeeds(t *testing.T, old *release) *tally {
	total := new(tally)
	if *onlySeed != 0 {
		runSeed(t, *onlySeed, old, total)
		return total
	}
	var taken atomic.Uint64
	var workers sync.WaitGroup
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; *budget == 0 && i < *seedCount || time.Since(began) < *budget; i = taken.Add(1) - 1 {
				runSeed(t, *firstSeed+i, old, total)
			}
		})
	}
	workers.Wait()
	t.Log(total.String())
	return total
}

func runSeed(t *testing.T, seed uint64, old *release, total *tally) {
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		var w *world
		synctest.Test(t, func(t *testing.T) {
			w = newWorld(t, seed, old)
			w.run()
		})
		total.add(t, w)
	})
}

// A tally sums up many seeds.
type tally struct {
	mu       sync.Mutex
	seeds    int
	checked  map[invariant]int
	violated map[invariant][]uint64 // by which seeds
}

// add counts a seed. It prints the history of the first violation of each invariant, and one line for later ones.
func (s *tally) add(t *testing.T, w *world) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seeds == 0 {
		s.checked, s.violated = map[invariant]int{}, map[invariant][]uint64{}
	}
	s.seeds++
	for name, count := range w.history.checked {
		s.checked[name] += count
	}
	for _, v := range w.history.violations {
		details := ""
		if len(s.violated[v.invariant]) == 0 {
			details = fmt.Sprintf("\n%sReplay: %s -seed %d -count 50 -failfast", w.history.text(v.lines), w.command(), w.seed)
		}
		s.violated[v.invariant] = append(s.violated[v.invariant], w.seed)
		t.Errorf("seed %d violates %q: %s%s", w.seed, v.invariant, v.what, details)
	}
	if *onlySeed != 0 && len(w.history.violations) == 0 {
		t.Log(w.history.text(len(w.history.lines)))
	}
}

func (s *tally) String() string {
	text := fmt.Sprintf("%d seeds\n", s.seeds)
	for _, name := range slices.Sorted(maps.Keys(s.checked)) {
		text += fmt.Sprintf("%-22s %9d checks", name, s.checked[name])
		if seeds := s.violated[name]; len(seeds) > 0 {
			text += fmt.Sprintf(", violated by %d seeds, the first is %d", len(seeds), slices.Min(seeds))
		}
		text += "\n"
	}
	return text
}
