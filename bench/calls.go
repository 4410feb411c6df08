package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/dgryski/go-rendezvous"
	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton"
)

// timeCalls returns durations of each function in seconds, one for each batch of calls: a single call is too short for the clock.
// The functions take turns, so that other load on the machine affects them alike.
func timeCalls(batches int, functions ...func(key string)) [][]float64 {
	took, keys := make([][]float64, len(functions)), make([]string, 10)
	for batch := range batches {
		for i := range keys {
			keys[i] = fmt.Sprint("user/", batch, "/", i)
		}
		for i, f := range functions {
			began := time.Now()
			for _, key := range keys {
				f(key)
			}
			took[i] = append(took[i], time.Since(began).Seconds()/float64(len(keys)))
		}
	}
	return took
}

// compareCalls returns the p50 and the p99 of the peer's call and of nekton's. Each is the median of several runs, because a single run
// on a shared host can reverse their order.
func (b *bench) compareCalls(batches int, theirs, ours func(key string)) (medians [2][2]float64) {
	var p50, p99 [2][]float64
	for range b.size.runs {
		for i, took := range timeCalls(batches, theirs, ours) {
			p := percentilesOf(took)
			p50[i], p99[i] = append(p50[i], p[0]), append(p99[i], p[1])
		}
	}
	for i := range medians {
		medians[i] = [2]float64{median(p50[i]), median(p99[i])}
	}
	return medians
}

// callRows measures the calls that an application makes for each request.
func (b *bench) callRows() {
	amidMany(b.size.table/10, func(n *nekton.Node) {
		var names []string
		for m := range n.EachMember() {
			names = append(names, m.Name)
		}
		theirs := rendezvous.New(names, xxhash.Sum64String)
		took := b.compareCalls(b.size.calls, func(key string) { theirs.Lookup(key) }, func(key string) { n.Owners(key, 1) })
		b.percentilePairs("Owner of a key among {table/10} members, against go-rendezvous", took)

		m, _, stop := newMute(len(names) - 1)
		defer stop()
		listed := b.compareCalls(b.size.calls/100, func(string) { m.list.Members() }, func(string) { n.Members() })
		b.percentilePairs("`Members` among {table/10}", listed)

		b.loopRow(m.list, n)

		_, p := b.place(b.size.table / 10)
		b.alone("Owner of a key among {table/10} members in a `Placement`, p50 / p99",
			p50p99(timeCalls(b.size.calls, func(key string) { p.Owners(key, 1) })[0]))

		b.check(n.Set("address", "10.0.0.7:8080"))
		self, _ := n.Member(n.Name())
		get := func(string) {
			if _, err := nekton.Get[string](self, "address"); err != nil {
				b.Fatal(err)
			}
		}
		b.alone("`Get` of a string, p50 / p99", p50p99(timeCalls(b.size.calls, get)[0]))
		b.alone("`Get` of a string: allocations", plain(testing.AllocsPerRun(1000, func() { get("") })))
	})
	b.dropInMembersRows()
}

// loopRow measures a loop that reads the name of each member.
func (b *bench) loopRow(theirs *memberlist.Memberlist, ours *nekton.Node) {
	length := 0
	took := b.compareCalls(b.size.calls/10, func(string) {
		for _, m := range theirs.Members() {
			length += len(m.Name)
		}
	}, func(string) {
		for m := range ours.EachMember() {
			length += len(m.Name)
		}
	})
	b.figure("`EachMember` among {table/10}, against a loop over `Members`, p50", duration, func(i int) float64 { return took[i][0] })
}

func (b *bench) dropInMembersRows() {
	others := b.size.table/10 - 1
	theirs, _, stop := newMute(others)
	defer stop()
	ours := b.dropInAmid(others)
	calls := []func(string){func(string) { theirs.list.Members() }, func(string) { ours.Members() }}
	took := b.compareCalls(b.size.calls/10, calls[0], calls[1])
	b.figure("The drop-in's `Members` among {table/10}, p50", duration, func(i int) float64 { return took[i][0] })
	b.figure("The drop-in's `Members` among {table/10}: allocations", plain, func(i int) float64 {
		return testing.AllocsPerRun(1000, func() { calls[i]("") })
	})
}
