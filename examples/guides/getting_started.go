package guides

import (
	"context"
	"sync"

	"github.com/nekton-go/nekton"
)

// run starts a node, runs work beside it until ctx ends, and shuts both down in the right order.
func run(ctx context.Context, config nekton.Config, work func(context.Context, *nekton.Node)) error {
	node, err := nekton.Start(config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	workers.Add(1)
	go func() {
		defer workers.Done()
		work(ctx, node)
	}()
	for range node.Events(ctx) { // ends with ctx, or when a newer process takes this node's name
	}

	cancel()            // 1. Tell the work to stop.
	workers.Wait()      // 2. Wait until it has stopped and released its leases.
	return node.Close() // 3. Leave the cluster.
}
