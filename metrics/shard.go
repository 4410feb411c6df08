package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/shard"
)

// NewShard returns a collector for one group of package shard on a node. Its metrics correspond to the fields of [shard.Stats], and have
// the labels node and group.
func NewShard(node *nekton.Node, group *shard.Group) prometheus.Collector {
	labels := prometheus.Labels{"node": node.Name(), "group": labelValue(group.Stats().Name)}
	c := &shardCollector{stats: group.Stats}
	for _, m := range shardMetrics(shard.Stats{}) {
		c.descs = append(c.descs, prometheus.NewDesc("nekton_"+m.name, m.help, nil, labels))
	}
	return c
}

// A shardCollector reads the group's Stats once per scrape.
type shardCollector struct {
	stats func() shard.Stats
	descs []*prometheus.Desc // of shardMetrics
}

type shardMetric struct {
	name, help string
	value      single
}

func shardMetrics(s shard.Stats) []shardMetric {
	return []shardMetric{
		{"shard_members", "Members that keys are assigned to.", single(s.Members)},
		{"shard_members_excluded", "Members that have lost their keys through a fault.", single(len(s.Excluded))},
		{"shard_keys_owned", "Keys that the placement gives to this node.", single(s.Owned)},
		{"shard_keys_running", "Owned keys that this node has started.", single(s.Running)},
		{"shard_key_moves_total", "Keys that have moved to or from this node.", single(s.Moves)},
		{"shard_key_failures_total", "Calls of Serve that have returned an error.", single(s.Failures)},
	}
}

// Describe implements [prometheus.Collector].
func (c *shardCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *shardCollector) Collect(ch chan<- prometheus.Metric) {
	for i, m := range shardMetrics(c.stats()) {
		m.value.export(metric{name: m.name}, c.descs[i], ch)
	}
}
