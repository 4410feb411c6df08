package shard_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// One process serves a tenant, runs a request for it, and shuts down. In a cluster, set Join and Voters in place of SingleProcess.
func Example() {
	quiet := slog.New(slog.NewTextHandler(io.Discard, nil))
	node, err := nekton.Start(nekton.Config{Listen: "127.0.0.1:0", SingleProcess: true, Logger: quiet})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()
	if err := group.SetKeys([]string{"acme"}); err != nil {
		log.Fatal(err)
	}

	ctx, shutDown := context.WithCancel(context.Background())
	started := make(chan string)
	go func() {
		defer shutDown()
		err := group.Do(ctx, <-started, func(ctx context.Context, token int64) error {
			fmt.Println("a request runs")
			return nil
		})
		if err != nil {
			log.Fatal(err)
		}
	}()
	err = group.Serve(ctx, func(ctx context.Context, tenant string, token int64) error {
		fmt.Println(tenant, "starts")
		started <- tenant
		<-ctx.Done()
		fmt.Println(tenant, "stops")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// acme starts
	// a request runs
	// acme stops
}

func ExampleNewPlacement() {
	placement, err := shard.NewPlacement([]shard.Member{
		{Name: "east-1", Zone: "east"}, {Name: "east-2", Zone: "east"},
		{Name: "west-1", Zone: "west", Weight: 2},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, key := range []string{"invoices", "mail", "orders"} {
		owners := placement.Owners(key, 2)
		fmt.Println(key, "on", owners[0].Name, "with a replica on", owners[1].Name)
	}
	// Output:
	// invoices on east-1 with a replica on west-1
	// mail on east-2 with a replica on west-1
	// orders on east-1 with a replica on west-1
}
