package requests

import (
	"context"
	"testing"
)

// fillLane takes the slots that a lane gets without waiting, and returns their number.
func fillLane(f *Limiter, l Lane) (count int) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for ; ; count++ {
		if _, ok := f.Acquire(ended, l); !ok {
			return count
		}
	}
}

func TestStalledLanesLeaveEachOtherLaneASlotUpToTheLimit(t *testing.T) {
	f := newLimiter(12, 14)
	for i, want := range []int{4, 3, 2, 1, 1, 1, 1, 1, 0} {
		if got := fillLane(f, Lane{Member: string(rune('a' + i))}); got != want {
			t.Errorf("lane %d gets %d slots, want %d", i, got, want)
		}
	}
	f.Release(Slot{lane: Lane{Member: "a"}})
	if got := fillLane(f, Lane{Member: "z"}); got != 1 || len(f.waiting) != 0 {
		t.Errorf("after a release, a new lane gets %d slots and %d lanes wait, want 1 and 0", got, len(f.waiting))
	}
}

func TestALaneThatIsAloneGetsItsLimit(t *testing.T) {
	limiters := NewLimiters()
	for topic, want := range map[string]int{"orders": applicationLane, "nekton/lease": internalLane} {
		if got := fillLane(limiters.For(topic), Lane{"a", topic}); got != want {
			t.Errorf("%d requests for %q are in flight, want %d", got, topic, want)
		}
	}
}
