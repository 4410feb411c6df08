package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

// A result is one measured row.
type result struct {
	Group string
	Label string   // with the names of sizes: see sizes.label
	Cells []string // usually those of the peer and of nekton
	Loses bool     // the peer is better

	RecordSize int // bytes, only in the rows of the curve
}

func (r result) row(size sizes) tables.Row {
	return append(tables.Row{size.label(r.Label)}, r.Cells...)
}

// A bench measures one group, and prints its results as they come.
type bench struct {
	*testing.T
	options
	size    sizes
	out     *json.Encoder
	hasPeer bool // unless both columns are nekton's

	triedPorts uint16 // by freeAddrs
}

// measureGroup is the main function of a group's process. Virtual time is for tests only, so it runs as one.
func measureGroup(o options) {
	out := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // for the output of package testing
	testing.Init()
	test := testing.InternalTest{Name: o.group, F: func(t *testing.T) {
		b := &bench{T: t, options: o, size: o.sizes(), out: out, hasPeer: true}
		b.check(flag.Set("test.benchtime", b.size.benchtime))
		if measure, ok := linkedGroups()[o.group]; ok {
			measure(b)
			return
		}
		i := slices.Index(groupNames(), o.group)
		if i < 0 {
			t.Fatal("no such group")
		}
		groups()[i].measure(b)
	}}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{test}, nil, nil)
}

// check ends the group after an error.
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

func (b *bench) emit(r result) {
	r.Group = b.group
	b.check(b.out.Encode(r))
}

// margin is the factor by which a figure must be worse to count as such.
const margin = 1.05

// compare makes a row for the peer (0) and nekton (1), with the better cell in bold. A lower cost is better.
func (b *bench) compare(what string, cost func(i int) float64, show func(i int) string) result {
	r := result{Label: what, Cells: []string{show(0), show(1)}}
	switch {
	case r.Cells[0] == r.Cells[1]:
	case cost(1) > margin*cost(0):
		r.Cells[0], r.Loses = "**"+r.Cells[0]+"**", b.hasPeer
	case cost(0) > margin*cost(1):
		r.Cells[1] = "**" + r.Cells[1] + "**"
	}
	return r
}

// figure emits a row in which less is better.
func (b *bench) figure(what string, show func(float64) string, of func(i int) float64) {
	b.emit(b.compare(what, of, func(i int) string { return show(of(i)) }))
}

// unranked emits a row whose order changes from run to run.
func (b *bench) unranked(what string, show func(float64) string, of func(i int) float64) {
	b.emit(result{Label: what, Cells: []string{show(of(0)), show(of(1))}})
}

// share emits a row of shares, in which more is better.
func (b *bench) share(what string, of func(i int) float64) {
	b.emit(b.compare(what, func(i int) float64 { return 1 - of(i) }, func(i int) string { return percent(of(i)) }))
}

// times emits the medians of durations in seconds.
func (b *bench) times(what string, of func(i int) []float64) {
	b.figure(what, duration, func(i int) float64 { return median(of(i)) })
}

// percentiles emits the p50 and the p99 of durations in seconds.
func (b *bench) percentiles(what string, of func(i int) []float64) {
	b.percentilePairs(what, [2][2]float64{percentilesOf(of(0)), percentilesOf(of(1))})
}

// percentilePairs judges the two percentiles apart. The row is lost if either is.
func (b *bench) percentilePairs(what string, of [2][2]float64) {
	half := func(j int) result {
		return b.compare(what, func(i int) float64 { return of[i][j] }, func(i int) string { return duration(of[i][j]) })
	}
	p50, p99 := half(0), half(1)
	r := result{Label: what + ", p50 / p99", Loses: p50.Loses || p99.Loses}
	for i := range of {
		r.Cells = append(r.Cells, strings.Replace(p50.Cells[i]+" / "+p99.Cells[i], "** / **", " / ", 1))
	}
	b.emit(r)
}

// alone emits a row that has no peer.
func (b *bench) alone(what, figure string) {
	b.emit(result{Label: what, Cells: []string{"–", figure}})
}

func percentilesOf(all []float64) [2]float64 {
	all = slices.Sorted(slices.Values(all))
	return [2]float64{all[len(all)/2], all[len(all)*99/100]}
}

func p50p99(all []float64) string {
	p := percentilesOf(all)
	return duration(p[0]) + " / " + duration(p[1])
}

// plain shows a number with three significant digits, or as a whole number if it has more.
func plain(n float64) string {
	if n >= 999.5 {
		return withCommas(int(math.Round(n)))
	}
	return fmt.Sprintf("%.3g", n)
}

func percent(share float64) string { return plain(100*share) + "%" }

func bytes(n float64) string {
	switch {
	case n >= 999.5e6:
		return plain(n/1e9) + " GB"
	case n >= 999.5e3:
		return plain(n/1e6) + " MB"
	case n >= 999.5:
		return plain(n/1e3) + " kB"
	}
	return fmt.Sprintf("%.0f B", n)
}

// duration shows a number of seconds.
func duration(d float64) string {
	switch {
	case math.IsInf(d, 1):
		return fmt.Sprintf("over %d s", impatience)
	case d >= 0.9995:
		return plain(d) + " s"
	case d >= 0.9995e-3:
		return plain(d*1e3) + " ms"
	}
	return plain(d*1e6) + " µs"
}
