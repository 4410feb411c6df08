// Bench compares nekton with memberlist, net/rpc and go-rendezvous, and prints the tables of docs/reference/benchmarks.md. Network-bound
// latencies are measured on an in-memory network in virtual time, so machine load does not affect them. CPU time and memory are measured on
// loopback, or without sockets.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"log"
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
	large   int           // members of the large cluster under load
	load    time.Duration // of sustained load, in virtual time; heavy loads last a fraction of it
	calls   int           // that are timed one by one
	askRuns int           // of so many calls

	growth     string // the sizes of the clusters in the table of growth, separated by commas
	packed     int    // nodes on one core
	packedRuns int
}

// A group is a measurement that yields some rows. The flag -rows selects groups by name.
type group struct {
	name    string
	header  string // of the table that has its rows
	measure func(*bench)
}

func groups(size sizes) []group {
	idle := fmt.Sprintf("| %d members, LAN settings | memberlist v0.7.0 | nekton |", size.members)
	const load = "| Under load, LAN settings | peer | nekton |"
	return []group{
		{"faults", idle, (*bench).faultRows},
		{"convergence", idle, (*bench).convergenceRows},
		{"crowd", idle, (*bench).crowdRows},
		{"idle", idle, (*bench).idleRows},
		{"memory", idle, (*bench).memoryRows},
		{"cost", idle, (*bench).costRows},
		{"processes", processHeader, (*bench).processRows},
		{"values", load, func(b *bench) { b.valueRows(size.members, size.load, true) }},
		{"large", load, func(b *bench) { b.valueRows(size.large, size.load/10, false) }},
		{"change", load, (*bench).changeRow},
		{"records", load, (*bench).recordRows},
		{"keys", load, (*bench).keyRows},
		{"broadcast", load, (*bench).broadcastRows},
		{"zones", load, (*bench).zoneRows},
		{"ask", load, (*bench).askRows},
		{"leases", load, (*bench).leaseRows},
		{"calls", load, (*bench).callRows},
		{"shards", shardHeader, (*bench).shardRows},
		{"growth", "| Time; and per member bytes; connections; CPU time | memberlist v0.7.0 | nekton |", (*bench).growthRows},
		{"packed", fmt.Sprintf("| %d nodes on one core, loopback | memberlist v0.7.0 | nekton |", size.packed), (*bench).packedRows},
	}
}

func main() {
	if setting := os.Getenv(packedEnv); setting != "" {
		if err := runPackedHost(setting); err != nil {
			log.Fatal(err)
		}
		return
	}
	growth := flag.String("sizes", "", "the `members` in the table of growth, separated by commas (default 100)")
	quick := flag.Bool("quick", false, "use the smallest sizes, as a smoke test")
	picture := flag.String("chart", "", "write a chart of convergence times to this `file`")
	var names []string
	for _, g := range groups(sizes{}) {
		names = append(names, g.name)
	}
	rows := flag.String("rows", strings.Join(names, ","), "measure only these `groups` of rows")
	// Virtual time is for tests only, so this is one. The output of package testing does not belong in the table.
	out := os.Stdout
	os.Stdout = os.Stderr
	test := testing.InternalTest{Name: "Bench", F: func(t *testing.T) {
		selected := strings.Split(*rows, ",")
		for _, name := range selected {
			if !slices.Contains(names, name) {
				t.Fatalf("-rows: no group %q; the groups are %s", name, strings.Join(names, ", "))
			}
		}
		b := &bench{T: t, out: out, picture: *picture}
		b.run(*quick, *growth, selected)
	}}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{test}, nil, nil)
}

// A bench is one run. It prints rows as they are measured.
type bench struct {
	*testing.T
	size    sizes
	out     io.Writer
	picture string
	behind  []string // rows in which the peer is better
}

func (b *bench) run(quick bool, growth string, selected []string) {
	benchtime := "1s"
	b.size = sizes{members: 64, runs: 5, rounds: 2, window: 15 * time.Second, table: 10000, busy: 10, crowds: 5, pauses: 20,
		large: 300, load: 30 * time.Second, calls: 20000, askRuns: 5, growth: "100", packed: 200, packedRuns: 3}
	if quick {
		benchtime = "1x"
		b.size = sizes{members: 8, runs: 1, rounds: 1, window: time.Second, table: 100, busy: 1, crowds: 1, pauses: 1,
			large: 12, load: 10 * time.Second, calls: 100, askRuns: 1, growth: "9", packed: 8, packedRuns: 1}
	}
	b.size.growth = cmp.Or(growth, b.size.growth)
	b.check(flag.Set("test.benchtime", benchtime))
	header := ""
	for _, g := range groups(b.size) {
		if !slices.Contains(selected, g.name) {
			continue
		}
		if g.header != header {
			header = g.header
			fmt.Fprintf(b.out, "\n%s\n| --- | ---: | ---: |\n", header)
		}
		g.measure(b)
	}
	if len(b.behind) > 0 {
		fmt.Fprintf(b.out, "\nNekton is behind in: %s.\n", strings.Join(b.behind, "; "))
	}
}

// check ends the run after an error.
func (b *bench) check(err error) {
	if err != nil || b.Failed() {
		b.Fatal(err)
	}
}

// virtual runs f in virtual time.
func (b *bench) virtual(f func(*testing.T)) {
	synctest.Test(b.T, f)
	b.check(nil)
}

// row prints a row for the peer (0) and nekton (1). A lower value of the function of is better.
func (b *bench) row(what string, of func(i int) float64, show func(i int) string) {
	fmt.Fprintf(b.out, "| %s | %s | %s |\n", what, show(0), show(1))
	if of(1) > 1.05*of(0) {
		b.behind = append(b.behind, what)
	}
}

func (b *bench) figure(what string, show func(float64) string, of func(i int) float64) {
	b.row(what, of, func(i int) string { return show(of(i)) })
}

// times prints the median and the maximum of durations in seconds.
func (b *bench) times(what string, of func(i int) []float64) {
	b.row(what, func(i int) float64 { return median(of(i)) }, func(i int) string { return seconds(of(i)) })
}

// percentiles prints the p50 and the p99 of durations in seconds.
func (b *bench) percentiles(what string, of func(i int) []float64) {
	b.row(what+", p50 / p99", func(i int) float64 { return median(of(i)) }, func(i int) string { return p50p99(of(i)) })
}

// alone prints a row that has no peer.
func (b *bench) alone(what, figure string) { fmt.Fprintf(b.out, "| %s | – | %s |\n", what, figure) }

func p50p99(all []float64) string {
	all = slices.Sorted(slices.Values(all))
	return duration(all[len(all)/2]) + " / " + duration(all[len(all)*99/100])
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

// duration shows a number of seconds.
func duration(d float64) string {
	switch {
	case d >= 0.9995:
		return fmt.Sprintf("%.3g s", d)
	case d >= 0.9995e-3:
		return fmt.Sprintf("%.3g ms", d*1e3)
	}
	return fmt.Sprintf("%.3g µs", d*1e6)
}
