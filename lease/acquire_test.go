package lease

import (
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// The voter agrees to each poll, and then refuses round 1, as if a rival had come in between.
func TestOnlyTheFirstCollisionsAreRetriedQuickly(t *testing.T) {
	const ttl = 5 * time.Second
	for _, collisions := range []int32{1, 2, quickRetries, quickRetries + 1} {
		elect(t, "a", "a w", func(e *election) {
			e.setRoundTrip(2 * time.Millisecond)
			voter := e.Running()["a"]
			var rounds atomic.Int32
			voter.Handle(topic, func(m nekton.Message) ([]byte, error) {
				var r request
				if err := json.Unmarshal(m.Body, &r); err != nil {
					return nil, err
				}
				if r.Term == ttl && rounds.Add(1) <= collisions {
					return nil, heldError("rival")
				}
				return voter.handle(m)
			})
			e.stand(ttl, "w")
			took := e.await(ttl, "w")
			if isQuick := took < ttl/20; isQuick != (collisions <= quickRetries) {
				t.Errorf("with %d collisions, the election takes %v", collisions, took)
			}
		})
	}
}

func TestANewNodeStandsAsSoonAsItHasQuorum(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		e.setRoundTrip(2 * time.Millisecond)
		e.Start("w")
		e.stand(MaxTerm, "w")
		e.await(100*time.Millisecond, "w")
	})
}
