package nektontest_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Two members without a link still find each other through a third. In a test, use a Cluster inside testing/synctest instead, where
// waiting takes no time.
func Example() {
	var network nektontest.Network
	network.Delay(nektontest.Link{}, time.Millisecond, 2*time.Millisecond)
	network.Cut(nektontest.Link{From: "b", To: "c"})

	nodes := map[string]*nekton.Node{}
	for _, name := range []string{"a", "b", "c"} {
		node, err := nekton.Start(nekton.Config{
			Name: name, Join: []string{"a"}, Network: network.Host(name), Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			log.Fatal(err)
		}
		defer node.Kill()
		nodes[name] = node
	}

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for e := range nodes["b"].Events(ctx) {
		if e.Member.Name == "c" {
			fmt.Println("b sees:", e)
			break
		}
	}
	// Output: b sees: c joined
}
