//go:build examples

package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// All members stop. The seed stays down, and the others come back one at a time, some of them at new addresses.
func TestPeersAreRemembered(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var group sync.WaitGroup
		start := func(ctx context.Context, name, host string) {
			group.Go(func() {
				c := nekton.Config{Cluster: "ours", Name: name, Join: []string{"seed"}, Network: network.Host(host)}
				if err := run(ctx, c, filepath.Join(dir, name)); err != nil {
					t.Log(err) // no peer confirms the last leave
				}
			})
		}
		ctx, stop := context.WithCancel(t.Context())
		for _, name := range []string{"seed", "a", "b", "c", "d"} {
			start(ctx, name, name)
		}
		time.Sleep(10 * time.Second)
		stop()
		group.Wait()

		ctx, stop = context.WithCancel(t.Context())
		for name, host := range map[string]string{"a": "new a", "b": "new b", "c": "c", "d": "d"} {
			start(ctx, name, host)
			time.Sleep(time.Minute)
		}
		node, err := nekton.Start(nekton.Config{Cluster: "ours", Name: "watcher", Join: []string{"c"}, Network: network.Host("watcher")})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if members := node.Members(); len(members) != 5 {
			t.Errorf("only %v are together", members)
		}
		node.Kill()
		stop()
		group.Wait()
		for _, name := range []string{"a", "d"} {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if n := len(strings.Fields(string(text))); n < 5 || err != nil {
				t.Errorf("%s remembers %d addresses, %v", name, n, err)
			}
		}
	})
}

func TestAnotherServiceAtARememberedAddressStaysApart(t *testing.T) {
	for _, cluster := range []string{"ours", ""} {
		file := filepath.Join(t.TempDir(), "peers")
		synctest.Test(t, func(t *testing.T) {
			others := nektontest.NewCluster(t, nekton.Start, "x", "y")
			others.WaitAgreed()
			x := others.Running()["x"]
			if err := remember(x.Members(), file); err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
			defer stop()
			err := run(ctx, nekton.Config{Cluster: cluster, Name: "a", Network: others.Host("a")}, file)
			if met := append(x.Members(), x.Gone()...); len(met) != 2 || (err != nil) != (cluster == "") {
				t.Errorf("with the cluster name %q, the other service has met %v: %v", cluster, met, err)
			}
		})
	}
}
