// Command shards assigns twelve shards to its members by rendezvous hashing. Moving a shard is expensive and most failed members
// restart soon, so a failed member keeps its shards for a grace period, which -patience sets. Start it in two terminals:
//
//	go run ./examples/shards -patience 10s -listen localhost:7001
//	go run ./examples/shards -patience 10s -listen localhost:7002 localhost:7001
//
// Stop the second process with kill -9, and start it again within the grace period, or after it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os/signal"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
)

const shards = 12

// candidates returns the members that can own shards: the live ones, and those that failed within the grace period. A member that left
// gracefully is not expected back, so its shards move at once.
func candidates(node *nekton.Node, grace time.Duration) []nekton.Member {
	members := node.Members()
	for _, m := range node.Gone() {
		if m.State == nekton.Failed && time.Since(m.Since) < grace {
			members = append(members, m)
		}
	}
	return members
}

// work acquires and releases shards until ctx ends. It polls once a second, because the end of a grace period causes no event.
func work(ctx context.Context, node *nekton.Node, grace time.Duration, change func(shard int, mine bool)) {
	if node.WaitJoined(ctx) != nil {
		return // before it has joined, this member would own every shard
	}
	var mine [shards]bool
	for ctx.Err() == nil {
		members := candidates(node, grace)
		for shard := range shards {
			owner := nekton.Owners(fmt.Sprint(shard), members, 1) // empty if this node is closed and there is no other member
			if is := len(owner) > 0 && owner[0].Name == node.Name(); is != mine[shard] {
				mine[shard] = is
				change(shard, is)
			}
		}
		time.Sleep(time.Second)
	}
}

func main() {
	listen := flag.String("listen", "", "`address` to listen on")
	grace := flag.Duration("patience", time.Minute, "grace period for which a failed member keeps its shards")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	node, err := nekton.Start(nekton.Config{Listen: *listen, Join: flag.Args()})
	if err != nil {
		log.Fatal(err)
	}
	work(ctx, node, *grace, func(shard int, mine bool) { log.Printf("shard %d: owned=%v", shard, mine) })
	if err := node.Close(); err != nil {
		log.Fatal(err)
	}
}
