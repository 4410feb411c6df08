package store

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/internal/encoding/diff"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// isDiff reports whether the first entry of a delta has steps.
func isDiff(delta []byte) bool {
	d, _ := parseHeader(delta)
	_, version, value := d.entries.entry()
	return version == stepsVersion && len(value) > 0
}

func TestOwnersAndRelaysSendDifferencesAtAnySize(t *testing.T) {
	for _, sizes := range [][]int{ // of the successive versions
		{diff.MinValue, diff.MinValue},
		{1399, 1400},
		{1400, 1399, 1400, 1400},
		{64 << 10, 64<<10 + 1},
		{diff.MaxValue, diff.MaxValue},
	} {
		t.Run(fmt.Sprint("sizes=", sizes), func(t *testing.T) {
			owner, relay := largeValues(t, 1, sizes[0])
			relay.Retire("o")
			digest := relay.AppendDigest(nil, "o")
			for _, size := range sizes[1:] {
				setPrepared(t, owner, "0", bytes.Repeat([]byte("x"), size))
			}
			if _, err := mergeDiffs(relay, owner.AppendDeltaDiffs(nil, "o", digest)); err != nil || relay.Hash("o") != owner.Hash("o") {
				t.Errorf("the value has not arrived: %v", err)
			}
			for _, s := range []*Store{owner, relay} {
				testkit.Expect(t, "a difference in a repair", isDiff(s.AppendDeltaDiffs(nil, "o", digest)), true)
				testkit.Expect(t, "a difference in gossip", isDiff(s.AppendNewsDiffs(nil, "o", 9, 2*MaxDelta)), true)
			}
		})
	}
}

func TestGossipHasADifferenceUpToHalfTheValueAndTheLimit(t *testing.T) {
	for _, c := range []struct {
		size, changed, limit int
		want                 bool
	}{
		{1600, 780, 1000, true},
		{1600, 800, 1000, false},
		{9000, 980, 1000, true},
		{9000, 1000, 1000, false},
		{1000, 400, 150, true}, // a value that fits a packet must not depend on a fetch
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			owner, _ := largeValues(t, 1, c.size)
			owner.LimitNewsDiffs(c.limit)
			setPrepared(t, owner, "0", append(make([]byte, c.changed), bytes.Repeat([]byte("x"), c.size-c.changed)...))
			testkit.Expect(t, "a difference in gossip", isDiff(owner.AppendNewsDiffs(nil, "o", 9, unlimited)), c.want)
		})
	}
}

func TestASmallValueIsGossipedWholeIfItsBaseNeverWas(t *testing.T) {
	owner := newStore(t, "o")
	setPrepared(t, owner, "k", make([]byte, 500))
	for _, want := range []bool{false, true} {
		touch(t, owner)
		touch(t, owner)
		testkit.Expect(t, "a difference in gossip", isDiff(owner.AppendNewsDiffs(nil, "o", 1, 1300)), want)
	}
}

func TestTheKeptDifferencesOfAHugeValueFitOneBudget(t *testing.T) {
	owner, replica := largeValues(t, 1, 1<<20)
	for _, want := range []bool{true, true, false} {
		touch(t, owner)
		testkit.Expect(t, "a difference in a repair", isDiff(owner.AppendDeltaDiffs(nil, "o", replica.AppendDigest(nil, "o"))), want)
	}
}
