package chaos

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// scheduling is "fixed" if .ci/replay has built this binary with its overlay. Each run then gets a process of its own, so that it does
// not depend on what earlier runs have left in caches and pools.
var scheduling string

// outcomeVariable names the file to which such a process writes its outcome. It also switches the overlay on.
const outcomeVariable = "NEKTON_REPLAY"

// maxRunTime ends a process that spins, in real time. Without preemption, it cannot time out by itself.
const maxRunTime = 10 * time.Minute

// An outcome is what one run has shown.
type outcome struct {
	selection  selection
	Features   featureList
	Lines      []string
	Checked    map[invariant]int
	Violations []violation
}

func (o outcome) text(lines int) string { return strings.Join(o.Lines[:lines], "\n") + "\n" }

func simulate(t *testing.T, s selection) outcome {
	if scheduling != "fixed" {
		return play(t, s)
	}
	if file := os.Getenv(outcomeVariable); file != "" {
		playForParent(t, s, file)
		t.SkipNow() // the parent judges the outcome
	}
	return playInChild(t, s)
}

func play(t *testing.T, s selection) (o outcome) {
	synctest.Test(t, func(t *testing.T) {
		for range s.seed % 100_000 { // under the overlay, all seeds would otherwise give the nodes the same numbers
			_ = rand.Uint64()
		}
		if s.deployments {
			service := newService(s.seed)
			service.live(s.seed)
			o = service.outcome(s)
			return
		}
		w := newWorld(t, s)
		w.run()
		o = w.outcome(s)
		o.Features = w.features
	})
	return o
}

func playForParent(t *testing.T, s selection, file string) {
	cryptorand.Reader = rand.NewChaCha8([32]byte{})
	text, err := json.Marshal(play(t, s))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func playInChild(t *testing.T, s selection) outcome {
	ctx, cancel := context.WithTimeout(t.Context(), maxRunTime)
	defer cancel()
	file := filepath.Join(t.TempDir(), "outcome.json")
	child := exec.CommandContext(ctx, os.Args[0], append(s.flags(), "-test.run", s.test())...)
	child.Env = append(os.Environ(), outcomeVariable+"="+file, "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off")
	if output, err := child.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\nReplay: %s", err, output, s.command())
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	o := outcome{selection: s}
	if err := json.Unmarshal(text, &o); err != nil {
		t.Fatal(err)
	}
	return o
}

// firstRepeated is a quick seed with an overload, in which many timers are due together.
const firstRepeated = 5

func TestASeedRepeats(t *testing.T) {
	if scheduling != "fixed" {
		t.Skip("it needs the overlay of .ci/replay")
	}
	skipIfSeedsAreChosen(t)
	for seed := uint64(firstRepeated); seed < firstRepeated+*repeatSeeds; seed++ {
		for _, s := range []selection{{seed: seed}, {seed: seed, deployments: true}} {
			t.Run(fmt.Sprint("seed=", s.seed), func(t *testing.T) {
				first := append(simulate(t, s).Lines, "the end")
				second := append(simulate(t, s).Lines, "the end")
				for i := range first {
					if first[i] != second[i] {
						t.Fatalf("two runs of %s differ in line %d:\n%s\n%s", s.command(), i+1, first[i], second[i])
					}
				}
			})
		}
	}
}

// Add each seed that finds a fault. It keeps its workload and its faults when the library changes.
func TestSeedsThatHaveFailed(t *testing.T) {
	if scheduling != "fixed" {
		t.Skip("it needs the overlay of .ci/replay")
	}
	skipIfSeedsAreChosen(t)
	runs := []selection{
		{seed: 32820950, deployments: true},
		singleFault(crashes, 194447601),
		singleFault(massLeaves, 220731337),
		singleFault(massLeaves, 176424447),
		singleFault(massLeaves, 176424466),
		singleFault(massLeaves, 176424503),
		singleFault(pauses, 176424447),
		singleFault(hostFailures, 176424461),
		singleFault(hostFailures, 176424500),
		singleFault(reusedAddress, 126000001),
		singleFault(strays, 99877085),
		singleFault(partitions, 220022258),
		singleFault(brokenLinks, 163000002),
		singleFault(brokenLinks, 167171372),
		singleFault(oneWayCuts, 106919969),
		singleFault(oneWayCuts, 194447629),
		singleFault(oneWayCuts, 194447638),
		singleFault(oneWayCuts, 194447670),
		singleFault(oneWayCuts, 194447685),
	}
	for _, seed := range []uint64{
		232, 2388, 2932, 4097, 5134, 10060, 10638, 50917, 60144, 62713, 63376, 106920576, 106920828, 194447798, 194451001,
		176424475, 239307794, 239308171, 239308367, 213818565,
	} {
		runs = append(runs, selection{seed: seed})
	}
	for _, seed := range []uint64{5819, 65861281, 239307747} { // a further fault would hide what these have found
		runs = append(runs, selection{seed: seed, without: featureList{badMembers}})
	}
	for _, s := range runs {
		t.Run(fmt.Sprint("seed=", s.seed), func(t *testing.T) {
			t.Parallel()
			newTally().add(t, simulate(t, s))
		})
	}
}

// skipIfSeedsAreChosen skips a test that has seeds of its own.
func skipIfSeedsAreChosen(t *testing.T) {
	if *onlySeed != 0 || *firstSeed != 1 {
		t.Skip("the flags choose other seeds")
	}
}
