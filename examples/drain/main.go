// Command drain shows a graceful shutdown that loses no work. A member first publishes that it is draining, so that peers stop sending
// it jobs. Then it finishes the jobs that it has, and leaves. Start it in two terminals, and stop one with Ctrl-C:
//
//	go run ./examples/drain -listen localhost:7001
//	go run ./examples/drain -listen localhost:7002 localhost:7001
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
)

// workers returns the members that accept new jobs, or all members if every one is draining.
func workers(node *nekton.Node) []nekton.Member {
	ready := slices.DeleteFunc(node.Members(), func(m nekton.Member) bool {
		draining, _ := nekton.Get[bool](m, "draining")
		return draining
	})
	if len(ready) == 0 {
		return node.Members()
	}
	return ready
}

// do sends a job to a worker and waits for the result.
func do(ctx context.Context, node *nekton.Node, job string) (string, error) {
	worker := nekton.Owners(job, workers(node), 1)
	if len(worker) == 0 { // this node is closed and there is no other member
		return "", net.ErrClosed
	}
	answer, err := node.Ask(ctx, worker[0].Name, "job", []byte(job))
	return string(answer), err
}

// drain shuts this member down. Peers see the flag within milliseconds, or within a second or two under packet loss, and the member
// keeps serving until then. An application with an HTTP server calls its Shutdown before Close.
func drain(node *nekton.Node) error {
	if err := node.Set("draining", true); err != nil {
		return err
	}
	time.Sleep(3 * time.Second)
	return node.Close()
}

func main() {
	listen := flag.String("listen", "", "`address` to listen on")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	node, err := nekton.Start(nekton.Config{Listen: *listen, Join: flag.Args()})
	if err != nil {
		log.Fatal(err)
	}
	node.Handle("job", func(m nekton.Message) ([]byte, error) {
		time.Sleep(100 * time.Millisecond) // the work
		return []byte("done by " + node.Name()), nil
	})
	for i := 1; ctx.Err() == nil; i++ { // every member also submits jobs
		answer, err := do(context.Background(), node, fmt.Sprint(node.Name(), " ", i))
		if err != nil {
			log.Print(err)
		}
		log.Printf("job %d: %s", i, answer)
		time.Sleep(200 * time.Millisecond)
	}
	log.Print("draining")
	if err := drain(node); err != nil {
		log.Fatal(err)
	}
}
