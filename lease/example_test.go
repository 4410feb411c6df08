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

// A timeout on the context would also cancel the running job. To limit only the wait for the lease, cancel from a timer that the job stops.
func ExampleLeases_Hold() {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", SingleProcess: true})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	errBusy := errors.New("the disk is busy")
	withDisk := func(ctx context.Context, maxWait time.Duration, job func(ctx context.Context, token int64) error) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		timer := time.AfterFunc(maxWait, func() { cancel(errBusy) })
		defer timer.Stop()
		return lease.New(node).Hold(ctx, "disk", 5*time.Second, func(ctx context.Context, token int64) error {
			if !timer.Stop() {
				return errBusy // The timer has just fired, and cancels ctx.
			}
			return job(ctx, token)
		})
	}

	err = withDisk(context.Background(), time.Minute, func(ctx context.Context, _ int64) error {
		err := withDisk(ctx, 10*time.Millisecond, func(context.Context, int64) error { return nil })
		fmt.Println("a second job gives up:", errors.Is(err, errBusy))
		return ctx.Err()
	})
	fmt.Println("the first job returns:", err)
	// Output:
	// a second job gives up: true
	// the first job returns: <nil>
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
