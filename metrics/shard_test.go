package metrics

import (
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

func TestShardMetricsShowAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewPedanticRegistry()
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		for _, node := range c.Running() {
			group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
			if err != nil {
				t.Fatal(err)
			}
			registry.MustRegister(New(node), NewShard(node, group))
			go group.Run(t.Context(), strings.Split("abcdefghijklmnopqrstuvwxyz", ""), func(context.Context, string, int64) error { return nil })
		}
		scrape := func() map[string]float64 { // the sums over a and b
			families, err := registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			sums := map[string]float64{}
			for _, f := range families {
				name, isShard := strings.CutPrefix(f.GetName(), "nekton_shard_")
				for _, m := range f.GetMetric() {
					if labels := m.GetLabel(); isShard && labels[0].GetValue() == "queues" && labels[1].GetValue() != "c" {
						sums[name] += m.GetGauge().GetValue() + m.GetCounter().GetValue()
					}
				}
			}
			return sums
		}
		time.Sleep(15 * time.Second)
		before := scrape()
		c.Crash("c")
		time.Sleep(time.Minute)
		moves := before["key_moves_total"] + 26 - before["keys_owned"]
		want := map[string]float64{
			"members": 4, "members_excluded": 2, "keys_owned": 26, "keys_running": 26, "key_moves_total": moves, "key_failures_total": 0,
			"overdue_seconds": 0,
		}
		if got := scrape(); moves == 0 || !maps.Equal(got, want) {
			t.Errorf("got %v after %v, want %v", got, before, want)
		}
	})
}
