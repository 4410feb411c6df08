package guides

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
)

// campaign calls lead whenever this node is the leader. It returns when ctx ends, the node is closed, or lead returns by itself.
func campaign(ctx context.Context, leases *lease.Leases, lead func(ctx context.Context, token int64) error) error {
	for {
		err := leases.Hold(ctx, "scheduler", 5*time.Second, lead)
		if !errors.Is(err, lease.ErrLost) {
			return err
		}
	}
}

// serve takes part in the election until ctx ends, and then leaves the cluster.
func serve(ctx context.Context, config nekton.Config, schedule func(ctx context.Context, token int64) error) error {
	config.Voters = []string{"a", "b", "c"} // node names, the same list on every node
	node, err := nekton.Start(config)
	if err != nil {
		return err
	}
	leases := lease.New(node) // once on every voter and every candidate

	err = campaign(ctx, leases, func(ctx context.Context, token int64) error {
		if err := node.Set("leader", token); err != nil {
			return err
		}
		defer node.Delete("leader")
		return schedule(ctx, token) // must return when ctx ends
	})
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, node.Close()) // only now, after Hold has released the lease
}

// leader returns the member that has published the highest fencing token, or "" if there is none.
func leader(node *nekton.Node) (name string) {
	var highest int64
	for m := range node.EachMember() {
		if token, err := nekton.Get[int64](m, "leader"); err == nil && token > highest {
			name, highest = m.Name, token
		}
	}
	return name
}

// A fencedStore stands for the storage system that the leader writes to.
type fencedStore struct {
	mu      sync.Mutex
	highest int64
	value   string
}

func (s *fencedStore) write(token int64, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token < s.highest {
		return errors.New("stale fencing token: a newer leader has written")
	}
	s.highest, s.value = token, value
	return nil
}
