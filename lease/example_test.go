package lease_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
)

// Each holder of a lease gets a higher fencing token than the one before. In a cluster, set Join and Voters in place of SingleProcess.
func Example() {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", SingleProcess: true})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	leases := lease.New(node)

	var highest int64 // an application keeps this in its storage system
	for _, job := range []string{"backup", "compaction"} {
		err := leases.Hold(context.Background(), "disk", 5*time.Second, func(ctx context.Context, token int64) error {
			fmt.Println(job, "has a higher token:", token > highest)
			highest = token
			return nil
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// backup has a higher token: true
	// compaction has a higher token: true
}

// A service runs its scheduler whenever it is the leader, until it shuts down.
func ExampleLeases_Campaign() {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", SingleProcess: true})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	ctx, shutDown := context.WithCancel(context.Background())
	defer shutDown()
	err = lease.New(node).Campaign(ctx, "scheduler", 5*time.Second, func(ctx context.Context, token int64) error {
		fmt.Println("leading")
		shutDown()   // a service does this on a signal
		<-ctx.Done() // also ends if the lease is lost, and Campaign then stands again
		fmt.Println("stepping down")
		return ctx.Err()
	})
	fmt.Println("shut down:", errors.Is(err, context.Canceled))
	// Output:
	// leading
	// stepping down
	// shut down: true
}
