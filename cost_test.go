//go:build go1.25

package nekton_test

import (
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// many is how many members there are, and how many values one of them publishes, in tests of what a change costs.
const many = 10_000

// setting runs f with two nodes, of which the first publishes many values, and a function that changes one of these.
func setting(t *testing.T, f func(set func(), writer, reader *nekton.Node)) {
	virtual(t, 2, func(c *nekton.Config) {
		if c.Name == "n0" {
			c.Values = map[string]any{}
			for i := range many {
				c.Values[fmt.Sprint("key-", i)] = i
			}
		}
	}, func(c *cluster) {
		writer, reader, next := c.nodes[0], c.nodes[1], many
		c.until(time.Minute, "all values are there", func() bool { return read[int](reader, writer, "key-77") == 77 })
		set := func() {
			next++
			if err := writer.Set("key-77", next); err != nil || read[int](writer, writer, "key-77") != next {
				t.Fatal("the value is not set", err)
			}
		}
		for range 3 {
			set()
			time.Sleep(time.Second)
		}
		f(set, writer, reader)
	})
}

// costs fails the test if f allocates more. Memory stands for work here: what copies or sorts a table allocates it.
func costs(t *testing.T, what string, most uint64, f func()) {
	t.Helper()
	if each := bytesPerCall(f); each > most {
		t.Errorf("%s: %d bytes are allocated, want %d at most", what, each, most)
	}
}

// bytesPerCall is how much all goroutines allocate while f runs.
func bytesPerCall(f func()) uint64 {
	const runs = 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		f()
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / runs
}

// A change of one of many values costs the work of one, at the node that makes it and at those that read it.
func TestAChangeCostsAChangeAndNotATable(t *testing.T) {
	setting(t, func(set func(), writer, reader *nekton.Node) {
		costs(t, "a change that another node has read", 60_000, func() {
			set()
			if time.Sleep(time.Second); read[int](reader, writer, "key-77") != read[int](writer, writer, "key-77") {
				t.Fatal("a second later, the other node has an old value")
			}
		})
		sent := writer.Stats().BytesSent
		set()
		if time.Sleep(time.Second); writer.Stats().BytesSent-sent > 1400 {
			t.Errorf("a change takes %d bytes of packets; are old keys still gossiped?", writer.Stats().BytesSent-sent)
		}
		writer.Meet(many)
		synctest.Wait()
		costs(t, "Set and Member among many members", 20_000, set)
	})
}

// EachMember allocates nothing, also in the first call after a change. The runtime allocates for itself now and then, so a second
// cluster has the last word: what EachMember allocates shows in both.
func TestEachMemberAllocatesNothing(t *testing.T) {
	measure := func() (each uint64) {
		virtual(t, 2, nil, func(c *cluster) {
			n := c.nodes[0]
			n.Meet(many)
			if err := n.Set("key", 1); err != nil {
				c.Fatal(err)
			}
			synctest.Wait()
			each = bytesPerCall(func() { visitMembers(t, n) })
		})
		return each
	}
	if each := measure(); each > 0 && measure() > 0 {
		t.Errorf("%d bytes are allocated", each)
	}
}

// visitMembers is a function of its own. The compiler copies the closures of measure, and inlines no iterator in the copies.
func visitMembers(t *testing.T, n *nekton.Node) {
	for m := range n.EachMember() {
		if m.Name == "" {
			t.Error("a member without a name")
		}
	}
}

// BenchmarkSet changes one of many values among many members, and looks a member up.
func BenchmarkSet(b *testing.B) {
	for _, size := range []int{10, many} {
		b.Run(fmt.Sprint("members=", size), func(b *testing.B) {
			var network nektontest.Network
			values := map[string]any{}
			for i := range size {
				values[fmt.Sprint("key-", i)] = i
			}
			n, err := nekton.Start(nekton.Config{
				Name: "a", Values: values, Network: network.Host("a"), Logger: slog.New(slog.DiscardHandler),
				Timing: nekton.Timing{ProbeInterval: time.Hour}, // since the members would not answer
			})
			if err != nil {
				b.Fatal(err)
			}
			defer n.Kill()
			n.Meet(size)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, there := n.Member("member-7"); n.Set("key-7", -i) != nil || !there {
					b.Fatal("no value, or no member")
				}
			}
		})
	}
}
