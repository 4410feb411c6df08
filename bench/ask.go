package main

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
)

// askMany asks so many of the largest questions at once, on loopback, and returns how many got no answer.
func askMany(questions int) (lost int64, err error) {
	var nodes [2]*nekton.Node
	c := nekton.Config{Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)}
	for i := range nodes {
		c.Name = fmt.Sprint("node-", i)
		if nodes[i], err = nekton.Start(c); err != nil {
			return 0, err
		}
		defer nodes[i].Kill()
		self, _ := nodes[i].Member(c.Name)
		c.Join = []string{self.Addr.String()}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := nodes[1].WaitJoined(ctx); err != nil {
		return 0, err
	}
	nodes[0].Handle("echo", func(m nekton.Message) ([]byte, error) { return m.Body, nil })
	var count atomic.Int64
	var group sync.WaitGroup
	for range questions {
		group.Go(func() {
			if _, err := nodes[1].Ask(ctx, "node-0", "echo", make([]byte, nekton.MaxMessage)); err != nil {
				count.Add(1)
			}
		})
	}
	group.Wait()
	return count.Load(), nil
}

// sendMany is the nearest that memberlist has: as many messages on streams, without answers. It returns how many did not arrive.
func sendMany(messages int) (lost int64, err error) {
	var nodes [2]*theirs
	seed := ""
	for i := range nodes {
		m, addr, err := startMemberlist(name(i), nil, seed)
		if err != nil {
			return 0, err
		}
		defer m.stop()
		nodes[i], seed = m.(*theirs), addr
	}
	var group sync.WaitGroup
	for range messages {
		group.Go(func() { _ = nodes[1].SendReliable(nodes[0].LocalNode(), make([]byte, nekton.MaxMessage)) }) // counted below
	}
	group.Wait()
	for end := time.Now().Add(10 * time.Second); nodes[0].messages.Load() < int64(messages) && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	return int64(messages) - nodes[0].messages.Load(), nil
}
