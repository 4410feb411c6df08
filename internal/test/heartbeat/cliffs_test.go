package heartbeat_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// The limits of gossip, batches and differences all lie near the size of openstorage's record. So these tests look for cliffs there, in
// rows of cells that differ only in the size of the record. NEKTON_LONG=1 runs all rows, and -v prints them.

// recordSizes returns the sizes around a packet's limit, and one that is far beyond it.
func recordSizes() (sizes []int) {
	for size := 1100; size <= 1350; size += 10 {
		sizes = append(sizes, size)
	}
	return append(sizes, 4000)
}

// eachRow calls check with the cells of each row, in the order of their sizes. counts and sizes are the sample for the usual run.
func eachRow(t *testing.T, counts, changes, sizes []int, check func(t *testing.T, row []cell)) {
	testkit.SkipIfShort(t)
	phases := []bool{false}
	if isLong() {
		counts, sizes, phases = []int{12, 40, 100}, recordSizes(), []bool{false, true}
	}
	for _, nodes := range counts {
		for _, changed := range changes {
			for _, isInStep := range phases {
				l := load{api: "gossip", changed: changed, isInStep: isInStep, window: 10 * time.Second}
				t.Run(fmt.Sprintf("nodes=%d,changed=%d,inStep=%t", nodes, changed, isInStep), func(t *testing.T) {
					check(t, sweep(t, l, []int{nodes}, sizes))
				})
			}
		}
	}
}

// isFarWorseThan has a slack for the delay, because a change may wait for a batch or a push-pull, and the other may not.
func (r result) isFarWorseThan(other result) bool {
	return r.clearlyExceeds(other.cost) || r.delay(99) > 2*other.delay(99)+500*time.Millisecond
}

// A difference has the same size in every record, so it has the same cost: about one copy for each member.
// On an uplink that has too little UDP bandwidth for that copy, single runs had a p99 delay of up to 1.6 s.
func TestADifferenceCostsTheSameInEveryRecord(t *testing.T) {
	changes := []int{400}
	if isLong() {
		changes = []int{50, 400}
	}
	eachRow(t, []int{60}, changes, []int{1200, 4000}, func(t *testing.T, row []cell) {
		for _, c := range row {
			if slices.ContainsFunc(row, func(other cell) bool { return c.isFarWorseThan(other.result) }) {
				t.Errorf("%d bytes are far worse than another size: %v", c.size, c.result)
			}
			c.wantBatches(t)
		}
	})
}

// A packet of gossip has room for one such difference, so most arrive over TCP. Those that gossip brings are too few to open a series.
func TestDifferencesThatCrowdGossipTravelInBatches(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, c := range sweep(t, load{api: "gossip", changed: 1000, window: 10 * time.Second}, []int{20}, []int{4000}) {
		c.wantBatches(t)
	}
}

// wantBatches checks that each member gets about one copy of each difference, soon and without TCP.
func (c cell) wantBatches(t *testing.T) {
	t.Helper()
	const headers, idleBytes = 100, 3000 // of each change; and of probes and empty batches, per second
	oneCopy := float64(c.nodes*(c.changed+headers)) / 2
	if c.bytes > 1.5*oneCopy+idleBytes || c.connections > 0.5 || c.delay(99) > 500*time.Millisecond {
		t.Errorf("%d bytes do not travel in batches: %v", c.size, c.result)
	}
}

// A record that is rewritten has no difference. It travels in batches if it fits a packet, and over TCP if not, with no third case between.
func TestARewrittenRecordIsNoWorseThanALargerOne(t *testing.T) {
	const all = 4000
	eachRow(t, []int{12}, []int{all}, []int{1180, 1200, 1220}, func(t *testing.T, row []cell) {
		for i, c := range row {
			if slices.ContainsFunc(row[i+1:], func(larger cell) bool { return c.isFarWorseThan(larger.result) }) {
				t.Errorf("%d bytes are far worse than a larger record: %v", c.size, c.result)
			}
			if isOverTCP := c.connections > 1; !isOverTCP && c.isFarWorseThan(row[0].result) {
				t.Errorf("%d bytes fit a packet, but are far worse than %d: %v", c.size, row[0].size, c.result)
			}
		}
	})
}
