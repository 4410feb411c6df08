// Package metrics exports a node's metrics to Prometheus.
//
//	registry := prometheus.NewRegistry()
//	registry.MustRegister(metrics.New(node))
//	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
//
// It is a separate module, so that only applications that import it depend on client_golang. The metrics correspond to the fields
// of [nekton.Stats], and [the reference] lists them. Each has the label node, so that several nodes in one process
// can share a registry. To add labels, use [prometheus.WrapRegistererWith].
//
// The repository's deploy/prometheus.yaml has alerting rules for them.
//
// [the reference]: https://github.com/nekton-go/nekton/blob/main/docs/metrics.md
package metrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton"
)

// New returns a collector for the node's metrics. It keeps working after the node is closed.
func New(node *nekton.Node) prometheus.Collector { return collect(node.Name(), node.Stats) }

// A collector reads the node's Stats once per scrape.
type collector struct {
	stats   func() stats
	metrics []metric
	descs   []*prometheus.Desc // of metrics
}

// A metric is one row of docs/metrics.md or docs/reference/gossip-monitoring.md.
type metric struct {
	name, labels, help string // the labels are separated by spaces
	read               func(s *stats) value
}

// A value is what a metric has at one scrape.
type value interface {
	export(m metric, d *prometheus.Desc, ch chan<- prometheus.Metric)
}

// samples is the value of a gauge, or of a counter if the name ends with _total. Its keys are the values of the labels.
type samples map[[2]string]uint64

func (s samples) export(m metric, d *prometheus.Desc, ch chan<- prometheus.Metric) {
	for labels, x := range s {
		ch <- prometheus.MustNewConstMetric(d, m.kind(), float64(x), labels[:len(strings.Fields(m.labels))]...)
	}
}

// A single is the value of a gauge or counter without labels.
type single float64

func (x single) export(m metric, d *prometheus.Desc, ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(d, m.kind(), float64(x))
}

func (m metric) kind() prometheus.ValueType {
	if strings.HasSuffix(m.name, "_total") {
		return prometheus.CounterValue
	}
	return prometheus.GaugeValue
}

type histogram nekton.Histogram

func (h histogram) export(_ metric, d *prometheus.Desc, ch chan<- prometheus.Metric) {
	count, buckets := uint64(0), map[float64]uint64{}
	for i, n := range h.Counts {
		count += n
		if i < len(h.Counts)-1 {
			buckets[nekton.Histogram(h).Bound(i).Seconds()] = count
		}
	}
	ch <- prometheus.MustNewConstHistogram(d, count, h.Sum.Seconds(), buckets)
}

func collect(node string, read func() nekton.Stats) *collector {
	return newCollector(node, allMetrics(), func() stats { return stats{Stats: read()} })
}

func newCollector(node string, metrics []metric, read func() stats) *collector {
	c := &collector{stats: read, metrics: metrics}
	for _, m := range c.metrics {
		c.descs = append(c.descs, prometheus.NewDesc("nekton_"+m.name, m.help, strings.Fields(m.labels), prometheus.Labels{"node": node}))
	}
	return c
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s := c.stats()
	for i, m := range c.metrics {
		m.read(&s).export(m, c.descs[i], ch)
	}
}
