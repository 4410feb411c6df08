package guides

import (
	"context"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// consumeQueues consumes each queue on one member at a time. When ctx ends, it hands this member's queues over to the others.
func consumeQueues(ctx context.Context, node *nekton.Node, queues []string, consume func(context.Context, string, int64) error) error {
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
	if err != nil {
		return err
	}
	defer group.Close()
	if err := group.SetKeys(queues); err != nil { // call it again whenever the list changes
		return err
	}
	return group.Serve(ctx, func(ctx context.Context, queue string, token int64) error {
		return consume(ctx, queue, token) // returns when ctx ends
	})
}
