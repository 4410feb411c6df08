// Bench compares nekton with memberlist and prints the table of docs/benchmarks.md. Network-bound latencies are measured on an in-memory
// network in virtual time, so machine load does not affect them. CPU time and memory are measured on loopback, or without sockets.
package main

import (
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// sizes are how much is measured.
type sizes struct {
	members int           // of the clusters
	runs    int           // of the life in virtual time
	rounds  int           // of rest on loopback; the least counts
	window  time.Duration // of each
	table   int           // members in large tables
	busy    int           // processes that want the processors while a crowd starts
	crowds  int           // that start at once on loopback
	pauses  int           // of each length, and trials with REJECT
}

func main() {
	quick := flag.Bool("quick", false, "use the smallest sizes, as a smoke test")
	picture := flag.String("chart", "", "write a chart of convergence times to this `file`")
	// Virtual time is for tests only, so this is one. The output of package testing does not belong in the
	// table.
	table := os.Stdout
	os.Stdout = os.Stderr
	test := testing.InternalTest{Name: "Bench", F: func(t *testing.T) { measure(t, table, *quick, *picture) }}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{test}, nil, nil)
}

func measure(t *testing.T, out io.Writer, quick bool, picture string) {
	size, benchtime := sizes{members: 64, runs: 5, rounds: 2, window: 15 * time.Second, table: 10000, busy: 10, crowds: 5, pauses: 20}, "1s"
	if quick {
		size, benchtime = sizes{members: 8, runs: 1, rounds: 1, window: time.Second, table: 100, busy: 1, crowds: 1, pauses: 1}, "1x"
	}
	if err := flag.Set("test.benchtime", benchtime); err != nil {
		t.Fatal(err)
	}
	var lives [2]life
	var troubles [2]trouble
	var rejected [2]int
	for i, start := range kinds {
		for range size.runs {
			synctest.Test(t, func(t *testing.T) { lives[i].live(t, start, size.members) })
		}
		synctest.Test(t, func(t *testing.T) { troubles[i].measure(t, start, size) })
		synctest.Test(t, func(t *testing.T) { rejected[i] = measureRejects(t, start, size.pauses) })
	}
	var forgiven []float64
	synctest.Test(t, func(t *testing.T) { forgiven = measureForgiven(t, size.members) })
	if picture != "" {
		if err := chart(picture, lives); err != nil {
			t.Fatal(err)
		}
	}
	rests, err := measureRests(size)
	if err != nil || t.Failed() {
		t.Fatal(err)
	}
	costs := measureCosts(size)
	crowds, err := measureCrowds(size)
	if err != nil {
		t.Fatal(err)
	}

	fmt.Fprintf(out, "| %d members, LAN settings | memberlist v0.7.0 | nekton |\n| --- | ---: | ---: |\n", size.members)
	var behind []string
	row := func(what string, of func(i int) float64, show func(i int) string) {
		fmt.Fprintf(out, "| %s | %s | %s |\n", what, show(0), show(1))
		if of(1) > 1.05*of(0) {
			behind = append(behind, what)
		}
	}
	times := func(what string, of func(i int) []float64) {
		row(what, func(i int) float64 { return median(of(i)) }, func(i int) string { return seconds(of(i)) })
	}
	figure := func(what string, show func(float64) string, of func(i int) float64) {
		row(what, of, func(i int) string { return show(of(i)) })
	}
	alone := func(what, figure string) { fmt.Fprintf(out, "| %s | – | %s |\n", what, figure) }
	figure("False positives per 1,000 members per day", plain, func(i int) float64 { return troubles[i].calledDead })
	row(fmt.Sprintf("False positives after %.0f s of firewall REJECT, %d members", rejectTime.Seconds(), rejectMembers),
		func(i int) float64 { return float64(rejected[i]) }, func(i int) string { return fmt.Sprintf("%d of %d", rejected[i], size.pauses) })
	times("Detection latency, process crash", func(i int) []float64 { return lives[i].deaths })
	times("Detection latency, host failure", func(i int) []float64 { return lives[i].losses })
	alone(fmt.Sprintf("Detection latency, host failure, ForgivenPause %.0f s", forgivenPause.Seconds()), seconds(forgiven))
	times("Convergence after a mass start, one seed", func(i int) []float64 { return lives[i].joins })
	times(fmt.Sprintf("Convergence after a mass start, loopback, %d busy processes", size.busy),
		func(i int) []float64 { return crowds[i].took })
	times("Metadata propagation to all members", func(i int) []float64 { return lives[i].values })
	figure("Idle: packets per node per second", plain, func(i int) float64 { return median(lives[i].packets) })
	figure("Idle: bytes per node per second, with headers", plain, func(i int) float64 { return median(lives[i].bytes) })
	figure("Idle: allocations per node per second", bytes, func(i int) float64 { return rests[i].garbage })
	figure("Idle: CPU time per node per second", micros, func(i int) float64 { return rests[i].cpu })
	for j, delay := range delays {
		what := fmt.Sprintf("Delay up to %d ms: ", delay.Milliseconds())
		figure(what+"packets per node per second", plain, func(i int) float64 { return troubles[i].packets[j] })
		figure(what+"bytes per node per second", plain, func(i int) float64 { return troubles[i].bytes[j] })
	}
	figure(fmt.Sprintf("Heap per known member, %d members", size.table), bytes, func(i int) float64 { return costs[i].heap })
	figure("CPU time per ping, no sockets", micros, func(i int) float64 { return costs[i].ping })
	figure("CPU time per ping with 20 known updates, no sockets", micros, func(i int) float64 { return costs[i].gossip })
	figure(fmt.Sprintf("CPU time per push-pull, %d members in sync, no sockets", size.table), micros,
		func(i int) float64 { return costs[i].pushPull })
	alone(fmt.Sprintf("CPU time to set a value and look up a member, %d members", size.table), micros(costs[1].set))
	figure(fmt.Sprintf("Requests lost, 64 concurrent of 1 MB, %d busy processes", size.busy), plain,
		func(i int) float64 { return float64(crowds[i].lost) })
	if len(behind) > 0 {
		fmt.Fprintf(out, "\nNekton is behind in: %s.\n", strings.Join(behind, "; "))
	}
}

// plain shows a number of three digits.
func plain(n float64) string { return fmt.Sprintf("%.3g", n) }

// seconds shows the median of durations, and the longest.
func seconds(all []float64) string {
	show := func(d float64) string {
		if math.IsInf(d, 1) {
			return fmt.Sprintf("over %d s", impatience)
		}
		return fmt.Sprintf("%.3g s", d)
	}
	return fmt.Sprintf("%s (%s)", show(median(all)), show(slices.Max(all)))
}

func bytes(n float64) string {
	if n >= 10000 {
		return fmt.Sprintf("%.0f kB", n/1000)
	}
	return fmt.Sprintf("%.0f B", n)
}

// micros shows a duration in seconds.
func micros(d float64) string {
	if d >= 1e-3 {
		return fmt.Sprintf("%.3g ms", d*1e3)
	}
	return fmt.Sprintf("%.3g µs", d*1e6)
}
