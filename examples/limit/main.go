// Command limit is a cluster-wide rate limiter without a database: each client gets ten requests a minute, whichever member it calls.
// Every member publishes its own counts as metadata and adds those of its peers. Start it in two terminals:
//
//	go run ./examples/limit -listen localhost:7001 -http localhost:8001
//	go run ./examples/limit -listen localhost:7002 -http localhost:8002 localhost:7001
//
// Then run curl localhost:8001 and curl localhost:8002, eleven times in total.
//
// The limit is approximate. A member that restarts forgets the requests that it has allowed, so each restart can give a client up to ten
// more in that minute. During a network partition, each side allows ten, and so does a member that has not joined yet.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"maps"
	"net"
	"net/http"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/nekton-go/nekton"
)

const (
	limit = 10 // requests per client and minute
	// interval is how often counts are published. A client that calls several members within it can exceed the limit.
	interval = 100 * time.Millisecond
)

// A count is the number of requests per client that one member has allowed in one minute.
type count struct {
	Minute  int64
	Clients map[string]int
}

// A limiter adds up the counts of all members.
type limiter struct {
	node *nekton.Node

	mu     sync.Mutex       // guards the fields below
	own    count            // this member's
	others map[string]count // by member name
}

// allow reports whether a client is within its limit, and if so counts the request.
func (l *limiter) allow(client string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	minute := time.Now().Unix() / 60
	if l.own.Minute != minute {
		l.own = count{minute, map[string]int{}}
		maps.DeleteFunc(l.others, func(_ string, c count) bool { return c.Minute < minute })
	}
	sum := l.own.Clients[client]
	for _, c := range l.others {
		if c.Minute == minute {
			sum += c.Clients[client]
		}
	}
	if sum >= limit {
		return false
	}
	l.own.Clients[client]++
	return true
}

// publish publishes this member's counts. Every change sends the whole map, so with thousands of clients, omit those that have made
// only one or two requests.
func (l *limiter) publish(ctx context.Context) {
	for ctx.Err() == nil {
		l.mu.Lock()
		own := count{l.own.Minute, maps.Clone(l.own.Clients)}
		l.mu.Unlock()
		if err := l.node.Set("count", own); err != nil { // an unchanged value causes no traffic
			log.Print(err)
		}
		time.Sleep(interval)
	}
}

// follow tracks the counts of the other members. A member's count applies until the minute ends, even if the member has failed or left.
// But a restarted member replaces its count, and a new one never learns the counts of those that are gone.
func (l *limiter) follow(ctx context.Context) {
	for v := range nekton.Watch[count](ctx, l.node, "count") {
		if v.Err == nil && v.Member.Name != l.node.Name() {
			l.mu.Lock()
			l.others[v.Member.Name] = v.Value
			l.mu.Unlock()
		}
	}
}

func main() {
	listen, address := flag.String("listen", "", "`address` for cluster traffic"), flag.String("http", ":8080", "`address` for HTTP clients")
	keyFile := flag.String("keys", "", "key `file` from nekton keygen, which peers on other hosts need")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	node, err := nekton.Start(nekton.Config{Listen: *listen, KeyFile: *keyFile, Join: flag.Args()})
	if err != nil {
		log.Fatal(err)
	}
	l := &limiter{node: node, others: map[string]count{}}
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if client, _, _ := net.SplitHostPort(r.RemoteAddr); !l.allow(client) {
			http.Error(w, fmt.Sprint(client, " has exceeded the limit of ", limit, " requests per minute"), http.StatusTooManyRequests)
			return
		}
		fmt.Fprintln(w, "hello")
	})
	go func() { log.Fatal(http.ListenAndServe(*address, nil)) }()
	go l.publish(ctx)
	l.follow(ctx) // ends on a signal, or when a newer process takes this node's name
	if err := node.Close(); err != nil {
		log.Fatal(err)
	}
}
