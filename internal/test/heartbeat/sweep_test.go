package heartbeat_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A cell is a load with its result.
type cell struct {
	load
	result
}

// clearlyExceeds has a slack for anti-entropy, which runs between never and every 2 s.
func (c cost) clearlyExceeds(other cost) bool {
	return c.bytes > 1.5*other.bytes+1500 || c.packets > 1.5*other.packets+10 || c.connections > other.connections+1
}

// sweep measures a load at each count of nodes and each size. With -v, it prints the table.
func sweep(t *testing.T, l load, counts, sizes []int) (cells []cell) {
	for _, l.nodes = range counts {
		for _, l.size = range sizes {
			c := cell{l, l.measure(t)}
			t.Logf("%2d nodes, %6d bytes: %v", l.nodes, l.size, c.result)
			cells = append(cells, c)
		}
	}
	return cells
}

// In package nekton, batches begin at a high rate, so a larger cluster can be cheaper. Its clusters are compared only at one size.
func checkOrder(t *testing.T, cells []cell) {
	for _, c := range cells {
		for _, larger := range cells {
			isComparable := larger.nodes == c.nodes || larger.nodes > c.nodes && c.api == "gossip"
			if isComparable && c.clearlyExceeds(larger.cost) {
				t.Errorf("%d nodes with %d bytes cost more than %d nodes with %d bytes", c.nodes, c.size, larger.nodes, larger.size)
			}
		}
	}
}

// checkGoals has the bounds for one change of each node every 2 s.
func checkGoals(t *testing.T, c cell) {
	maxBytes, maxMedian := 4000.0, 100*time.Millisecond
	switch {
	case c.api == "nekton":
		maxBytes, maxMedian = 500*float64(c.nodes+1), 10*time.Millisecond
	case c.nodes <= 5:
		maxBytes = 2000
	case c.nodes < 8: // these are too few changes for batches
		maxMedian = 400 * time.Millisecond
	case c.nodes <= 12 && c.size <= 5000:
		maxBytes = 3000
	}
	if c.bytes > maxBytes || c.delay(50) > maxMedian || c.delay(99) > 1500*time.Millisecond {
		t.Errorf("%d nodes with %d bytes: want at most %.0f B/s and a median of %v", c.nodes, c.size, maxBytes, maxMedian)
	}
}

// The rule for sizing in docs/reference/costs.md comes from loads like these. Each row is one run of 10 to 12 s, and has the
// mean of the bytes that a node sends, as a multiple of the changes per second times their size plus 100 bytes.
//
//	api     nodes  changed of size  period  travels by  sent        multiple
//	nekton  12     100 of 100       2 s     gossip      6.05 kB/s   5.0
//	nekton  12     800 of 2,500     2 s     gossip      19.9 kB/s   3.7
//	nekton  40     100 of 100       2 s     gossip      19.4 kB/s   4.8
//	nekton  40     800 of 800       2 s     gossip      60.4 kB/s   3.4
//	nekton  120    100 of 100       6 s     gossip      16.8 kB/s   4.2
//	nekton  40     100 of 100       1 s     batches     7.74 kB/s   1.0
//	gossip  12     800 of 800       0.1 s   batches     112 kB/s    1.0
//	nekton  12     4,000 of 4,000   2 s     TCP         37.2 kB/s   1.5
func TestAChangeCostsTheSameAtEverySize(t *testing.T) {
	testkit.SkipIfShort(t)
	counts, sizes := []int{5, 12}, []int{100, 1216, 100_000}
	if isLong() {
		counts, sizes = []int{3, 5, 7, 8, 12, 31, 40}, []int{100, 600, 1216, 1350, 1500, 5000, 60_000, 100_000}
	}
	for _, api := range []string{"gossip", "nekton"} {
		t.Run(api, func(t *testing.T) {
			cells := sweep(t, load{api: api}, counts, sizes)
			checkOrder(t, cells)
			for _, c := range cells {
				checkGoals(t, c)
			}
		})
	}
}

func TestAChangeCostsTheSameAtOtherRates(t *testing.T) {
	if !isLong() {
		t.Skip("it needs NEKTON_LONG")
	}
	for _, api := range []string{"gossip", "nekton"} {
		for _, period := range []time.Duration{time.Second / 2, 5 * time.Second} {
			t.Run(fmt.Sprint(api, "/", period), func(t *testing.T) {
				checkOrder(t, sweep(t, load{api: api, period: period}, []int{5, 12, 24}, []int{200, 1216, 9000}))
			})
		}
	}
}

func TestTheLargestValueHasDifferences(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, api := range []string{"gossip", "nekton"} {
		if r := (load{api: api, nodes: 3, size: 1 << 20, period: 6 * time.Second, window: 12 * time.Second}).measure(t); r.bytes > 2000 {
			t.Errorf("%s: %v", api, r)
		}
	}
}

// Batches take twelve packets a second at any interval, which is about 1 kB.
func TestALongGossipIntervalStartsNoBatchesForFewChanges(t *testing.T) {
	testkit.SkipIfShort(t)
	r := load{api: "gossip", nodes: 6, size: 100, period: 6 * time.Second, gossipInterval: 20 * time.Second}.measure(t)
	if r.udpBytes > 900 {
		t.Error(r)
	}
}

// A change that waits for its batch must not look like a divergence, for which each node would open a connection every 2 s. A batch in
// flight does look like one, so this network has no latency. About one run in twenty has push-pulls even so, and every run does if the
// fingerprint covers the waiting changes. The test therefore judges the majority of its runs.
func TestAChangeThatWaitsForItsBatchCausesNoPushPull(t *testing.T) {
	testkit.SkipIfShort(t)
	const (
		majority       = 7    // of 13 runs
		maxConnections = 0.05 // per node and second; a tenth of what a lasting divergence causes
	)
	l := load{api: "gossip", nodes: 8, size: 100, period: 190 * time.Millisecond, network: (*cluster).Heal}
	var quiet, busy int
	for quiet < majority && busy < majority {
		r := l.measure(t)
		t.Log(r)
		if r.connections < maxConnections {
			quiet++
		} else {
			busy++
		}
	}
	if busy == majority {
		t.Errorf("%d of %d runs have push-pulls", busy, quiet+busy)
	}
}

// A push-pull can fetch a change ahead of its batch, which is then gossiped. If that gossip made every node start a push-pull, one of those
// would bring the next change, and so on without end.
func TestSteadyBatchesNeedNoPushPulls(t *testing.T) {
	testkit.SkipIfShort(t)
	runs := 2
	if isLong() {
		runs = 20
	}
	for range runs {
		if r := (load{api: "gossip", nodes: 30, size: 600, period: time.Second}).measure(t); r.connections > 0.1 {
			t.Error(r)
		}
	}
}
