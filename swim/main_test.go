package swim_test

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if !isLong() {
		debug.SetGCPercent(400) // Small groups make much garbage and keep little, so the collector would run all the time.
	}
	m.Run()
}

const ms = time.Millisecond

// isLong reports whether the tests run with the seeds and sizes for which their bounds were set.
func isLong() bool { return os.Getenv("NEKTON_LONG") != "" }

// scale returns the usual value of a size, or its value with NEKTON_LONG=1.
func scale(usual, long int) int {
	if isLong() {
		return long
	}
	return usual
}

// runs is scale for the repetitions of a scenario. The quick tests play only the first three.
func runs(usual, long int) int {
	if testing.Short() {
		return min(usual, 3)
	}
	return scale(usual, long)
}

// phase returns a wait that makes each run begin at another point of the protocol period.
func phase(run int) time.Duration { return time.Duration(run) * 137 * ms }

// names returns the names of the members from first to last.
func names(first, last int) (list []string) {
	for i := first; i <= last; i++ {
		list = append(list, fmt.Sprint("n", i))
	}
	return list
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// expectTypical bounds the median of some times. The longest may exceed the bound by a third.
func expectTypical(t *testing.T, what string, times []time.Duration, bound time.Duration) {
	t.Helper()
	expectAtMost(t, what+", median", median(times), bound)
	expectAtMost(t, what+", maximum", slices.Max(times), bound*4/3)
}

// expectAtMost bounds a measurement, and shows it with -v.
func expectAtMost[T cmp.Ordered](t *testing.T, what string, got, bound T) {
	t.Helper()
	if got > bound {
		t.Errorf("%s: got %v, want at most %v", what, got, bound)
	} else {
		t.Logf("%s: %v", what, got)
	}
}

func expectBetween[T cmp.Ordered](t *testing.T, what string, got, least, most T) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: got %v, want %v to %v", what, got, least, most)
	}
}
