package store

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/internal/diffstore"
	"github.com/nekton-go/nekton/internal/encoding/diff"
)

// levelOfDelta returns the level that a reader needs for the first entry of a delta.
func levelOfDelta(delta []byte) diffstore.Level {
	d, _ := parseHeader(delta)
	_, version, value := d.entries.entry()
	return diffstore.LevelOf(uint64(version), value)
}

func TestEachLevelGetsOnlyItsDifferences(t *testing.T) {
	for _, c := range []struct {
		sizes []int // of the successive versions
		needs diffstore.Level
	}{
		{[]int{diff.MinValue, diff.MinValue}, diffstore.AnySize},
		{[]int{1399, 1400}, diffstore.AnySize},
		{[]int{1400, 1399}, diffstore.AnySize},
		{[]int{1400, 1399, 1400, 1400}, diffstore.AnySize},
		{[]int{1400, 1400}, diffstore.MidSize},
		{[]int{64 << 10, 64 << 10}, diffstore.MidSize},
		{[]int{64 << 10, 64<<10 + 1}, diffstore.AnySize},
		{[]int{diff.MaxValue, diff.MaxValue}, diffstore.AnySize},
	} {
		t.Run(fmt.Sprint("sizes=", c.sizes), func(t *testing.T) {
			owner, relay := largeValues(t, 1, c.sizes[0])
			relay.Retire("o")
			digest := relay.AppendDigest(nil, "o")
			sender := diffstore.Open(owner)
			for _, size := range c.sizes[1:] {
				setPrepared(t, owner, "0", bytes.Repeat([]byte("x"), size))
			}
			if _, err := mergeDiffs(relay, sender.Delta("o", digest, diffstore.AnySize)); err != nil || relay.Hash("o") != owner.Hash("o") {
				t.Errorf("%v: the value has not arrived: %v", c.sizes, err)
			}
			expect := func(level diffstore.Level, deltas ...[]byte) {
				t.Helper()
				want := c.needs
				if level < c.needs {
					want = diffstore.None
				}
				for i, delta := range deltas {
					if got := levelOfDelta(delta); got != want {
						t.Errorf("%v: delta %d for level %d needs level %d, want %d", c.sizes, i, level, got, want)
					}
				}
			}
			for _, s := range []*Store{owner, relay} {
				expect(diffstore.MidSize, s.AppendDeltaDiffs(nil, "o", digest), s.AppendNewsDiffs(nil, "o", 9, 2*MaxDelta))
				for level := range diffstore.AnySize + 1 {
					expect(level, diffstore.Open(s).Delta("o", digest, level), diffstore.Open(s).News("o", 9, 2*MaxDelta, 1000, level))
				}
			}
		})
	}
}

func TestGossipHasADifferenceUpToItsShareOfTheValue(t *testing.T) {
	for _, c := range []struct {
		size, changed, longest int
		forNode, alone         bool
	}{
		{2000, 230, 1000, true, true},
		{2000, 250, 1000, true, false},
		{1600, 780, 1000, true, false},
		{1600, 800, 1000, false, false},
		{9000, 980, 1000, true, true},
		{9000, 1000, 1000, false, true},
		{1000, 400, 150, true, false}, // a value that fits a packet must not depend on a fetch
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			owner, _ := largeValues(t, 1, c.size)
			sender := diffstore.Open(owner)
			setPrepared(t, owner, "0", append(make([]byte, c.changed), bytes.Repeat([]byte("x"), c.size-c.changed)...))
			forNode := levelOfDelta(sender.News("o", 9, unlimited, c.longest, diffstore.AnySize)) != diffstore.None
			alone := levelOfDelta(owner.AppendNewsDiffs(nil, "o", 9, unlimited)) != diffstore.None
			if forNode != c.forNode || alone != c.alone {
				t.Errorf("there is a difference for a node: %v, and from AppendNewsDiffs: %v", forNode, alone)
			}
		})
	}
}

func TestASmallValueIsGossipedWholeIfItsBaseNeverWas(t *testing.T) {
	owner := newStore(t, "o")
	sender := diffstore.Open(owner)
	setPrepared(t, owner, "k", make([]byte, 500))
	for _, want := range []diffstore.Level{diffstore.None, diffstore.AnySize} {
		touch(t, owner)
		touch(t, owner)
		if got := levelOfDelta(sender.News("o", 1, 1300, 1000, diffstore.AnySize)); got != want {
			t.Errorf("the delta needs level %d, want %d", got, want)
		}
	}
}

func TestTheKeptDifferencesOfAHugeValueFitOneBudget(t *testing.T) {
	owner, replica := largeValues(t, 1, 1<<20)
	sender := diffstore.Open(owner)
	for _, want := range []diffstore.Level{diffstore.AnySize, diffstore.AnySize, diffstore.None} {
		touch(t, owner)
		if got := levelOfDelta(sender.Delta("o", replica.AppendDigest(nil, "o"), diffstore.AnySize)); got != want {
			t.Errorf("the delta needs level %d, want %d", got, want)
		}
	}
}

func TestAStoreAloneKeepsNoDifferenceThatItWouldNotSend(t *testing.T) {
	owner, _ := largeValues(t, 1, 1000)
	touch(t, owner)
	if owner.chains.bytes > 0 {
		t.Errorf("%d bytes are kept", owner.chains.bytes)
	}
}
