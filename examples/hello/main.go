// Command hello is the first program of the guides. It prints membership events, metadata and quorum. Start it in two terminals:
//
//	go run ./examples/hello -name a -listen localhost:7001 localhost:7001 localhost:7002
//	go run ./examples/hello -name b -listen localhost:7002 localhost:7001 localhost:7002
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/nekton-go/nekton"
)

func main() {
	name, listen := flag.String("name", "a", "a, b or c"), flag.String("listen", ":7946", "UDP and TCP address")
	keyFile := flag.String("keys", "", "key `file` from nekton keygen, which peers on other hosts need")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	node, err := nekton.Start(nekton.Config{
		Name: *name, Listen: *listen, KeyFile: *keyFile, Join: flag.Args(),
		Values: map[string]any{"pid": os.Getpid()}, // metadata that every member can read
		Voters: []string{"a", "b", "c"},            // two of these are a quorum
	})
	if err != nil {
		log.Fatal(err)
	}
	for event := range node.Events(ctx) {
		pid, _ := nekton.Get[int](event.Member, "pid")
		fmt.Printf("%-22v pid=%-7d members=%d quorum=%v\n", event, pid, len(node.Members()), node.InMajority())
	}
	if err := node.Close(); err != nil { // leave gracefully
		log.Fatal(err)
	}
}
