package node_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
)

// lose lets a node find out that none of its members answers any more. It returns how long all inputs have taken together.
func lose(t *testing.T, members int) (took time.Duration) {
	n, _ := amid(t, members)
	var r swim.Ready
	var events []node.Event
	for now := time.Duration(0); n.Core().View().Live() > 1; now = max(now, r.Next) {
		if now > 10*time.Minute {
			t.Fatalf("after %v, %d members live", now, n.Core().View().Live())
		}
		began := time.Now()
		n.Tick(now, now)
		events = n.Ready(now, &r, events[:0])
		took += time.Since(began)
	}
	return took
}

// When all members are lost at once, each costs the same, however many there are. Meanwhile the node has its lock, and all calls wait.
func TestManyLostMembersCostWhatEachDoes(t *testing.T) {
	if testing.Short() {
		t.Skip("it compares wall-clock times")
	}
	// Twenty small clusters are timed together. A single one fits into a time slice, and would escape the load of the machine.
	few, many := time.Hour, time.Hour
	for range 3 {
		var sum time.Duration
		for range 20 {
			sum += lose(t, 200)
		}
		few, many = min(few, sum/20), min(many, lose(t, 4000))
	}
	if many > 150*few {
		t.Errorf("4,000 members that are lost at once take %v, and 200 take %v", many, few)
	}
}
