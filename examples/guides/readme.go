package guides

import (
	"context"
	"log"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
)

// overview is the first code of the README.
func overview(ctx context.Context, name, addr string, seeds []string, schedule func(ctx context.Context, token int64) error) error {
	node, err := nekton.Start(nekton.Config{
		Name: name, Listen: addr, Join: seeds,
		Voters: []string{"a", "b", "c"}, // two of these are a quorum
	})
	if err != nil {
		return err
	}
	defer node.Close()
	go func() {
		for event := range node.Events(ctx) {
			log.Print(event) // "b joined", "c gone: failed"
		}
	}()
	// Only the leader runs schedule.
	return lease.New(node).Campaign(ctx, "scheduler", 5*time.Second, schedule)
}
