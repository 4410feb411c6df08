// Command shards is a service of counters in twelve shards. Each shard runs on one member, and any member routes requests to it. Every
// process sends a request a second. Start it in three terminals:
//
//	go run ./examples/shards -name a -listen localhost:7001
//	go run ./examples/shards -name b -listen localhost:7002 localhost:7001
//	go run ./examples/shards -name c -listen localhost:7003 localhost:7001
//
// The shards start after ten seconds. Stop a process with Ctrl-C, which costs no request, or with kill -9.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/shard"
)

func main() {
	name := flag.String("name", "", "`name` of this member")
	listen := flag.String("listen", "", "`address` to listen on")
	voters := flag.String("voters", "a,b,c", "`names` of the voters")
	zone := flag.String("zone", "", "`zone` of this member")
	grace := flag.Duration("grace", 0, "how long a member may be down before its shards move")
	data := flag.String("data", filepath.Join(os.TempDir(), "nekton-shards"), "`directory` for the counters, shared by all members")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	node, err := nekton.Start(nekton.Config{Name: *name, Listen: *listen, Join: flag.Args(), Voters: strings.Split(*voters, ",")})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	s, err := newService(node, shard.Config{Zone: *zone, Grace: *grace}, storage(*data))
	if err != nil {
		log.Fatal(err)
	}
	defer s.group.Close()
	go sendRequests(ctx, s)
	if err := s.run(ctx); err != nil {
		log.Print(err)
	}
}

func sendRequests(ctx context.Context, s *service) {
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		user := fmt.Sprint("user-", rand.N(100))
		if answer, err := s.increment(ctx, user); err != nil {
			log.Printf("%s: %v", user, err)
		} else {
			log.Printf("%s: %s", user, answer)
		}
		cancel()
	}
}
