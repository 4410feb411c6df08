package inspect

import (
	"testing"

	"github.com/nekton-go/nekton/internal/node"
)

// Each of n nodes gets n heartbeats per period, so one of them must not cost a count of the votes. Without a node, any look at it panics.
func TestAFrequentEventDoesNotLookAtTheNode(t *testing.T) {
	var in Inspector
	for _, kind := range []node.Kind{node.Published, node.Message} {
		in.NoteEvent(nil, &node.Event{Kind: kind, Name: "a"})
	}
	if len(in.history.changes) > 0 {
		t.Errorf("the history has %v", in.history.changes)
	}
}
