package main

import (
	"context"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

func TestAnAgentGrantsLeasesAndVotesForShardGroups(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the quiet period")
	}
	t.Parallel()
	seed := launch(t, "-name", "voter", "-voters", "voter").line(`listens on (\S+)`)
	node, err := nekton.Start(nekton.Config{
		Name: "worker", Listen: "127.0.0.1:0", Join: []string{seed}, Voters: []string{"voter"}, Logger: quiet(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	leases := lease.New(node)
	if err := leases.Hold(ctx, "job", 5*time.Second, func(context.Context, int64) error { return nil }); err != nil {
		t.Fatal(err)
	}

	group, err := shard.Join(node, leases, shard.Config{Name: "tenants"})
	if err != nil {
		t.Fatal(err)
	}
	defer group.Close()
	if err := group.SetKeys([]string{"acme"}); err != nil {
		t.Fatal(err)
	}
	started := ""
	err = group.Serve(ctx, func(_ context.Context, key string, _ int64) error {
		started = key
		node.Kill() // ends Serve without the wait for a successor
		return nil
	})
	if started != "acme" {
		t.Errorf("the key has not started, and Serve returns %v", err)
	}
}
