//go:build go1.25

package chaos

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var (
	onlySeed    = flag.Uint64("seed", 0, "run only this seed")
	firstSeed   = flag.Uint64("from", 1, "the first seed")
	seedCount   = flag.Uint64("seeds", 12, "how many seeds to run")
	budget      = flag.Duration("for", 0, "run seeds for this much real time, instead of a fixed number")
	shrinkTries = flag.Int("shrink", 0, "find the features that a violation of -seed needs, with this many runs for each")
	forced      = featureFlag("with", "switch these features on in every seed")
	excluded    = featureFlag("without", "switch these features off")
)

func featureFlag(name, usage string) *featureList {
	list := new(featureList)
	flag.Var(list, name, usage)
	return list
}

func TestGuaranteesHold(t *testing.T) {
	if testing.Short() {
		*seedCount = 1
	}
	if total := runSeeds(t, nil); total.seeds >= enoughSeeds && len(*forced)+len(*excluded) == 0 {
		for _, name := range invariants() {
			if total.checked[name] == 0 {
				t.Errorf("the case of %q never occurred in %d seeds, so it was not checked", name, total.seeds)
			}
		}
	}
}

// enoughSeeds is the number of seeds within which the case of every invariant must have occurred.
const enoughSeeds = 400

// A selection determines the plan of a run.
type selection struct {
	seed          uint64
	old           *release // nil if all processes run the current code
	with, without featureList
	watched       bool // an operator keeps running the doctor, and has the dashboard open
}

// command returns how to repeat the run.
func (s selection) command() string {
	text := "go test ./internal/test/chaos"
	if s.old != nil {
		text = "RELEASES=" + s.old.commit + " .ci/released/run chaos"
	}
	text += fmt.Sprint(" -seed ", s.seed)
	if len(s.with) > 0 {
		text += fmt.Sprint(" -with ", s.with)
	}
	if len(s.without) > 0 {
		text += fmt.Sprint(" -without ", s.without)
	}
	return text
}

func (s selection) excludes(f feature) bool {
	return slices.Contains(s.without, f) || s.old != nil && slices.Contains(s.old.lacks, f)
}

// runSeeds runs the seeds that the flags select. Unless old is nil, some processes run that release.
func runSeeds(t *testing.T, old *release) *tally {
	total := &tally{checked: map[invariant]int{}, violated: map[invariant][]uint64{}}
	runSeed := func(seed uint64) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w := simulate(t, selection{seed: seed, old: old, with: *forced, without: *excluded})
			if *shrinkTries > 0 {
				w = shrink(t, w)
			}
			total.add(t, w)
		})
	}
	if *onlySeed != 0 {
		runSeed(*onlySeed)
		return total
	}
	var taken atomic.Uint64
	var workers sync.WaitGroup
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; *budget == 0 && i < *seedCount || time.Since(began) < *budget; i = taken.Add(1) - 1 {
				runSeed(*firstSeed + i)
			}
		})
	}
	workers.Wait()
	t.Log(total.String())
	return total
}

func simulate(t *testing.T, s selection) (w *world) {
	synctest.Test(t, func(t *testing.T) {
		w = newWorld(t, s)
		w.run()
	})
	return w
}

// shrink repeats a run until it has a violation. Then it switches off one feature after the other, as long as that recurs.
func shrink(t *testing.T, w *world) *world {
	for i := 0; i < *shrinkTries && len(w.violations) == 0; i++ {
		w = simulate(t, w.selection)
	}
	if len(w.violations) == 0 {
		return w
	}
	name := w.violations[0].invariant
	for _, f := range w.features {
		smaller := w.selection
		smaller.without = append(slices.Clone(smaller.without), f)
		for range *shrinkTries {
			if next := simulate(t, smaller); next.violates(name) {
				w = next
				break
			}
		}
	}
	return w
}

// A tally sums up many seeds.
type tally struct {
	mu       sync.Mutex
	seeds    int
	checked  map[invariant]int      // in how many seeds its case occurred
	violated map[invariant][]uint64 // by which seeds
}

// add counts a seed. It prints the history of the first violation of each invariant, and one line for later ones.
func (s *tally) add(t *testing.T, w *world) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeds++
	for name := range w.history.checked {
		s.checked[name]++
	}
	for _, v := range w.history.violations {
		details := ""
		if len(s.violated[v.invariant]) == 0 {
			details = fmt.Sprintf("\n%sReplay: %s -count 20 -failfast\nShrink: %[2]s -shrink 5", w.history.text(v.lines), w.command())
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
	for _, name := range invariants() {
		text += fmt.Sprintf("%-30s checked in %5d", name, s.checked[name])
		if seeds := s.violated[name]; len(seeds) > 0 {
			slices.Sort(seeds)
			text += fmt.Sprintf(", violated in %d: %v", len(seeds), seeds[:min(len(seeds), 10)])
		}
		text += "\n"
	}
	return text
}
