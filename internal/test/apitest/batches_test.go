package apitest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// keepBusy lets the nodes make 100 changes a second in all, until stop is called. It returns when those travel in batches.
func (c *zonedCluster) keepBusy() (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	nodes := slices.Clone(c.nodes)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-time.After(10 * time.Millisecond):
				_ = nodes[i%len(nodes)].Set("load", i) // the node may be closed
			case <-ctx.Done():
				return
			}
		}
	}()
	time.Sleep(2 * time.Second)
	c.bytes.Store(0)
	c.crossing.Store(0)
	time.Sleep(time.Second)
	if bytes := int(c.bytes.Load()) / len(nodes); bytes > 6000 {
		c.Errorf("a node sends %d bytes a second, as with gossip", bytes)
	}
	return cancel
}

// Changes cross zones on their way to the collector, and each batch enters a zone once. Gossip takes 54 kB/s across them.
func TestBatchesEnterEachZoneOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	inZones(t, strings.Repeat("abc", 8), func(c *zonedCluster) {
		defer c.keepBusy()()
		if crossing := c.crossing.Load(); crossing > 15_000 {
			c.Errorf("%d bytes a second cross zones", crossing)
		}
		for _, n := range c.nodes {
			c.change(n, 50*time.Millisecond)
		}
	})
}

// The burst uses up the rate of broadcasts for half a second.
func TestBatchesAndBroadcastsDoNotWaitForEachOther(t *testing.T) {
	testkit.SkipIfShort(t)
	inZones(t, "aaaaaa", func(c *zonedCluster) {
		defer c.keepBusy()()
		for _, n := range c.nodes {
			c.broadcast(n, 10*time.Millisecond)
		}
		const burst = 160
		c.handled.Store(0)
		for _, n := range slices.Repeat(c.nodes, burst) {
			if err := n.Broadcast("news", make([]byte, zonedBroadcastSize)); err != nil {
				c.Fatal(err)
			}
		}
		for _, n := range c.nodes {
			c.change(n, 50*time.Millisecond)
		}
		time.Sleep(time.Second)
		if got, want := int(c.handled.Load()), burst*len(c.nodes)*(len(c.nodes)-1); got != want {
			c.Errorf("%d broadcasts were handled, want %d", got, want)
		}
	})
}

// Each member, and so also the collector, closes while its last change is on its way to a batch.
func TestABatchedChangeArrivesBeforeGone(t *testing.T) {
	testkit.SkipIfShort(t)
	for i := range 6 {
		inZones(t, "aaaaaa", func(c *zonedCluster) {
			defer c.keepBusy()()
			leaver := c.nodes[i]
			if err := leaver.Set("version", 7); err != nil {
				c.Fatal(err)
			}
			began := time.Now()
			_ = leaver.Close()
			for _, n := range slices.Delete(slices.Clone(c.nodes), i, i+1) {
				c.until(20*time.Millisecond, "the leave is known", func() bool { return len(n.Gone()) == 1 })
				if version, _ := nekton.Get[int](n.Gone()[0], "version"); version != 7 || time.Since(began) > 50*time.Millisecond {
					c.Errorf("%v has version %d of %v after %v", n, version, leaver, time.Since(began))
				}
			}
		})
	}
}
