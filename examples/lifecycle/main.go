// Command lifecycle shows how a program with shards and a leader starts and stops: copy its function run. Each process consumes its share
// of six queues, and one of them also leads. Start it in three terminals:
//
//	go run ./examples/lifecycle -name a -listen localhost:7001 localhost:7001 localhost:7002
//	go run ./examples/lifecycle -name b -listen localhost:7002 localhost:7001 localhost:7002
//	go run ./examples/lifecycle -name c -listen localhost:7003 localhost:7001 localhost:7002
//
// The work starts after ten seconds. Stop a process with Ctrl-C, and the others take over its queues and its lease without waiting for a
// TTL. A second Ctrl-C ends it at once.
//
// In production, give the process a grace period of 40 s, plus the time that its own work needs to stop. Serve usually returns in 1 to
// 2 s, but waits up to 20 s for a successor. Linger takes up to 10 s, and Close up to 5 s. A process that is no voter does not linger, so
// 30 s are enough for it.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// ttl is the duration of the leader's lease. Only after a crash does the next leader have to wait for it.
const ttl = 5 * time.Second

// retryAfter is how long a leader that has failed leaves the election to the others.
const retryAfter = time.Second

// work is what the application does. Both functions must stop and return when their context ends.
type work struct {
	queues  []string
	consume func(ctx context.Context, queue string, token int64) error
	lead    func(ctx context.Context, token int64) error
}

// run does this process's part of the work until ctx ends, hands it over, and leaves the cluster. It also returns if the work cannot go
// on, as when another process has taken this node's name.
func run(ctx context.Context, config nekton.Config, w work) error {
	// 1. Start the node, its leases and its group without a delay between them, because a voter's quiet period begins only then.
	node, err := nekton.Start(config)
	if err != nil {
		return err
	}
	leases := lease.New(node)
	group, err := shard.Join(node, leases, shard.Config{Name: "queues"})
	if err != nil {
		return errors.Join(err, node.Close())
	}

	// 2. Run Serve and Campaign side by side. Both wait for quorum by themselves.
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error {
		if err := group.SetKeys(w.queues); err != nil {
			return err
		}
		return group.Serve(ctx, w.consume)
	})
	running.Go(func() error { return campaign(ctx, node, leases, w.lead) })

	// 3. When ctx ends, Serve hands the keys over, and Campaign releases the lease. Both need the node for that, so wait for them.
	err = running.Wait()

	// 4. Go on voting while the other voters need this one. In a rolling restart, one of them may still be in its quiet period.
	err = errors.Join(err, leases.Linger(context.WithoutCancel(ctx)))

	// 5. Close the group only now, because the keys of other members may not move without this voter. Close the node last.
	group.Close()
	return errors.Join(err, node.Close())
}

// campaign calls lead whenever this node is the leader, and returns nil when ctx has ended. It retries the errors of lead, because one
// outage of a database would otherwise end the campaign of every node.
func campaign(ctx context.Context, node *nekton.Node, leases *lease.Leases, lead func(context.Context, int64) error) error {
	for {
		err := leases.Campaign(ctx, "scheduler", ttl, lead)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil || node.CloseCause() != nil || errors.Is(err, lease.ErrConfig) {
			return err
		}
		node.Logger().Error("the leader has failed, and stands for election again", "error", err)
		time.Sleep(retryAfter)
	}
}

func main() {
	name, listen := flag.String("name", "", "`name`: a, b or c"), flag.String("listen", "", "`address` for cluster traffic")
	keyFile := flag.String("keys", "", "key `file` from nekton keygen, which peers on other hosts need")
	flag.Parse()
	log.SetFlags(log.LstdFlags | log.Lmicroseconds) // A handover takes milliseconds.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop) // A second signal then ends the process.

	config := nekton.Config{Name: *name, Listen: *listen, KeyFile: *keyFile, Join: flag.Args(), Voters: []string{"a", "b", "c"}}
	err := run(ctx, config, work{
		queues:  []string{"payments", "uploads", "exports", "webhooks", "orders", "emails"},
		consume: pretend,
		lead:    func(ctx context.Context, token int64) error { return pretend(ctx, "the scheduler", token) },
	})
	if err != nil {
		log.Fatal(err)
	}
}

// pretend stands in for a job. A real one sends the fencing token with every write: see docs/leader-election.md#fencing-tokens.
func pretend(ctx context.Context, job string, token int64) error {
	log.Printf("%s starts with fencing token %d", job, token)
	<-ctx.Done()
	log.Printf("%s stops: %v", job, context.Cause(ctx))
	return nil
}
