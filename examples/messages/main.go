// Command messages shows request/response and broadcast on a small cache. After joining, it asks each member how many keys it holds,
// and broadcasts the invalidation of one key. Start it in two terminals:
//
//	go run ./examples/messages -listen localhost:7001
//	go run ./examples/messages -listen localhost:7002 localhost:7001
//
// A process misses the broadcasts from before it joined, and those of a long partition. docs/messaging.md shows how a cache handles that.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
)

type cache struct {
	mu   sync.Mutex
	data map[string]string
}

func (c *cache) drop(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.data, key)
}

func (c *cache) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.data)
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	listen := flag.String("listen", "", "address to listen on")
	keyFile := flag.String("keys", "", "key `file` from nekton keygen, which peers on other hosts need")
	flag.Parse()
	c := &cache{data: map[string]string{"user/17": "Ada", "user/18": "Grace"}}
	node, err := nekton.Start(nekton.Config{Listen: *listen, KeyFile: *keyFile, Join: flag.Args(), Handlers: map[string]nekton.Handler{
		"invalidate": {Func: func(m nekton.Message) ([]byte, error) {
			c.drop(string(m.Body))
			fmt.Printf("%s invalidated %s\n", m.From, m.Body)
			return nil, nil
		}},
		"size": {Func: func(nekton.Message) ([]byte, error) {
			return fmt.Append(nil, c.size()), nil
		}},
	}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	joinCtx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := node.WaitJoined(joinCtx); err != nil {
		log.Print(err) // lists each seed address and its error
		return
	}

	// Request and response, one member at a time.
	for _, m := range node.Members() {
		size, err := node.Ask(ctx, m.Name, "size", nil)
		if err != nil {
			log.Print(err)
			continue
		}
		fmt.Printf("%s holds %s keys\n", m.Name, size)
	}

	// Broadcast to all other members.
	c.drop("user/17")
	if err := node.Broadcast("invalidate", []byte("user/17")); err != nil {
		log.Print(err)
	}
	for range node.Events(ctx) { // ends on a signal, or when a newer process takes this node's name
	}
}
