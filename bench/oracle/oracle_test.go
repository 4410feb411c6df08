package oracle

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/lab/tables"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

var rewrite = flag.Bool("rewrite", false, "write the figures into docs/internals/papers.md; needs NEKTON_LONG=1")

// These are the labels of the rows.
const (
	suspicionToHalf         = "A suspicion spreads to half of the members, s"
	updateToAll             = "A change of metadata reaches all members, s"
	failureToAll            = "A host failure is known to all members, s"
	idleMessages            = "Messages, idle"
	lightLossMessages       = "Messages, 10% loss"
	heavyLossMessages       = "Messages, 30% loss"
	slowMessages            = "Messages, slow members"
	lightLossFalsePositives = "FP per run, 10% loss"
	heavyLossFalsePositives = "FP per run, 30% loss"
	slowFalsePositives      = "FP per run, slow members"
	lossyRemovals           = "Removals per run, 80% outbound loss"
)

// A row is a statistic of the runs, and says whether the simulator's agrees with memberlist's.
type row struct {
	label     string
	statistic func([]float64) float64
	agrees    func(theirs, ours float64) bool
}

func rows() []row {
	// The time that gossip takes scatters widely, but a mechanism of nekton changes it by an order of magnitude.
	aboutAsFast := withinFactor(2)
	similar := withinFactor(1.3)

	// memberlist has false positives for reasons of its own, which docs/internals/papers.md gives. Both may have a rare one by chance.
	noWorse := func(theirs, ours float64) bool { return ours <= theirs+1 }

	// How often a member is removed depends on how soon it is readmitted, which the papers leave open.
	bothRemove := func(theirs, ours float64) bool { return theirs > 0 && ours > 0 }

	return []row{
		{suspicionToHalf, median, aboutAsFast},
		{updateToAll, median, aboutAsFast},
		{failureToAll, median, similar},
		{idleMessages, mean, similar},
		{lightLossMessages, mean, similar},
		{heavyLossMessages, mean, withinFactor(1.6)}, // memberlist stretches only the periods whose probe fails
		{slowMessages, mean, similar},
		{lightLossFalsePositives, mean, noWorse},
		{heavyLossFalsePositives, mean, noWorse},
		{slowFalsePositives, mean, noWorse},
		{lossyRemovals, mean, bothRemove},
	}
}

func withinFactor(factor float64) func(theirs, ours float64) bool {
	return func(theirs, ours float64) bool { return max(theirs, ours) <= factor*min(theirs, ours) }
}

func median(figures []float64) float64 { return slices.Sorted(slices.Values(figures))[len(figures)/2] }

func mean(figures []float64) float64 {
	sum := 0.0
	for _, figure := range figures {
		sum += figure
	}
	return sum / float64(len(figures))
}

// measure runs all experiments on one subject.
func measure(t *testing.T, on subject, size int) sample {
	const lossRuns = 6
	spreadRuns := 21
	if size < 64 {
		spreadRuns = 81 // An update takes only a hop or two, so the phase of a single round decides its time.
	}
	s := sample{}
	for seed := range spreadRuns {
		on(t, size, seed, func(c cluster) { s.measureSpread(c, size, seed) })
	}
	for seed := range lossRuns {
		on(t, size, seed, func(c cluster) { s.measureLoss(c, size, 0.1, lightLossMessages, lightLossFalsePositives) })
		on(t, size, seed, func(c cluster) { s.measureLoss(c, size, 0.3, heavyLossMessages, heavyLossFalsePositives) })
		on(t, size, seed, func(c cluster) { s.measureLossyMember(c, size) })
	}

	seed := 0
	for _, duration := range []time.Duration{8192, 16384, 32768} { // the Lifeguard paper's three longest, in ms
		for _, interval := range []time.Duration{1, 16, 256} {
			seed++
			on(t, size, seed, func(c cluster) { s.measureSlowMembers(c, size, duration*time.Millisecond, interval*time.Millisecond) })
		}
	}
	return s
}

func TestTheRuleSetLifeguardBehavesLikeMemberlist(t *testing.T) {
	testkit.SkipIfShort(t)
	size := 16
	if os.Getenv("NEKTON_LONG") != "" {
		size = 64
	} else if *rewrite {
		t.Fatal("-rewrite needs NEKTON_LONG=1")
	}

	theirs, ours := measure(t, onMemberlist, size), measure(t, onTheSimulator, size)
	table := map[string]tables.Row{}
	for _, r := range rows() {
		want, got := r.statistic(theirs[r.label]), r.statistic(ours[r.label])
		table[r.label] = tables.Row{r.label, fmt.Sprintf("%.2f", want), fmt.Sprintf("%.2f", got)}
		t.Log(table[r.label])
		if !r.agrees(want, got) {
			t.Errorf("%s: memberlist has %.2f, and the simulator %.2f", r.label, theirs[r.label], ours[r.label])
		}
	}
	if *rewrite {
		publish(t, table)
	}
}

func publish(t *testing.T, table map[string]tables.Row) {
	err := tables.Update("../../docs/internals/papers.md", func(page *tables.Page) error {
		missing, err := page.Fill("bench/oracle", table)
		if len(missing) > 0 {
			return fmt.Errorf("no experiment measures the rows %q", missing)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
