// Command gossip is the first program of the guide to package gossip. It prints statuses and values. Start it in three terminals:
//
//	go run ./examples/gossip -name a
//	go run ./examples/gossip -name b
//	go run ./examples/gossip -name c
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

func main() {
	name := flag.String("name", "a", "a, b or c")
	flag.Parse()
	self := types.NodeId(*name)
	addrs := map[types.NodeId]string{"a": "127.0.0.1:7001", "b": "127.0.0.1:7002", "c": "127.0.0.1:7003"}
	if addrs[self] == "" {
		log.Fatal("-name must be a, b or c")
	}
	node, err := gossip.NewNode(gossip.Config{Name: self, Listen: addrs[self], ProbeInterval: time.Second, QuorumTimeout: 3 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	cluster := map[types.NodeId]types.NodeUpdate{}
	seeds := map[types.NodeId]types.GossipNodeConfiguration{} // including this node, so that Start succeeds on the first one
	for id, addr := range addrs {
		cluster[id] = types.NodeUpdate{Addr: addr, QuorumMember: true}
		seeds[id] = types.GossipNodeConfiguration{KnownUrl: addr}
	}
	node.UpdateCluster(cluster)
	node.UpdateSelf("pid", os.Getpid()) // a value that every node can read
	if err := node.Start(types.GossipStartConfiguration{Nodes: seeds}); err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	for event := range node.Events(ctx) {
		pid, _ := node.GetStoreKeyValue("pid")[event.Name].Value.(int)
		fmt.Printf("%s pid=%-7d %v\n", event.Name, pid, event.Status)
	}
	if err := node.Stop(5 * time.Second); err != nil { // leave gracefully
		log.Fatal(err)
	}
}
