package nekton

import (
	"math/bits"
	"time"
)

// A Histogram is a distribution of durations.
type Histogram struct {
	// Counts[i] is the number of durations of at most [Histogram.Bound](i) that are in no earlier bucket. The last bucket has all
	// longer ones.
	Counts [18]uint64
	Sum    time.Duration
}

// firstBound is the upper bound of a histogram's first bucket.
const firstBound = 125 * time.Microsecond

// Bound returns the upper bound of bucket i: 125 µs × 2^i, up to 8.192 s. It does not apply to the last bucket.
func (Histogram) Bound(i int) time.Duration { return firstBound << i }

func (h *Histogram) add(d time.Duration) {
	i := bits.Len64(uint64(max(d-1, 0) / firstBound))
	h.Counts[min(i, len(h.Counts)-1)]++
	h.Sum += d
}
