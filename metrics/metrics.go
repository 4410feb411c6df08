// Package metrics exports a node's metrics to Prometheus.
//
//	registry := prometheus.NewRegistry()
//	registry.MustRegister(metrics.New(node))
//	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
//
// It is a separate module, so that only applications that import it depend on client_golang. The metrics correspond to the fields
// of [nekton.Stats], and the repository's docs/metrics.md lists them. Each has the label node, so that several nodes in one process
// can share a registry. To add labels, use [prometheus.WrapRegistererWith].
//
// # What to alert on
//
//	nekton_in_majority == 0                          quorum lost: this node must not act for the cluster
//	nekton_health_score > 2                          this node is overloaded or poorly connected
//	nekton_members{state="suspect"} > 0              a member is not responding to probes
//	rate(nekton_false_alarms_total[10m]) > 0         members are repeatedly slow to respond
//	rate(nekton_refused_total{reason="…"}[10m]) > 0  a peer has a different key or cluster name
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
	stats   func() nekton.Stats
	metrics []metric
	descs   []*prometheus.Desc // of metrics
}

// A metric has one sample, or one for each value of its label. A metric whose name ends with
// _total is a counter.
type metric struct {
	name, label, help string
	read              func(s *nekton.Stats) samples
}

type samples map[string]float64

// one is the sample of a metric without a label.
func one[T uint64 | int | float64](x T) samples { return samples{"": float64(x)} }

func collect(node string, stats func() nekton.Stats) *collector {
	type stat = nekton.Stats
	c := &collector{stats: stats, metrics: []metric{
		{"members", "state", "Members by state, including this node. Gone members failed or left in the last 24 hours.", func(s *stat) samples {
			return samples{"alive": float64(s.Alive), "suspect": float64(s.Suspect), "gone": float64(s.Gone)}
		}},
		{"in_majority", "", "1 if this node has quorum, otherwise 0.", func(s *stat) samples {
			if s.InMajority {
				return one(1)
			}
			return one(0)
		}},
		{"health_score", "", "Lifeguard's local health score, from 0 (healthy) to 7. It rises when this node misses acks.",
			func(s *stat) samples { return one(s.HealthScore) }},
		{"joined_total", "", "Members that joined, rejoined or restarted.", func(s *stat) samples { return one(s.Joined) }},
		{"failed_total", "", "Members that were declared failed.", func(s *stat) samples { return one(s.Failed) }},
		{"left_total", "", "Members that left gracefully.", func(s *stat) samples { return one(s.Left) }},
		{"false_alarms_total", "", "Suspicions that the suspect refuted.", func(s *stat) samples { return one(s.FalseAlarms) }},
		{"answers_total", "", "Acks to this node's direct probes.", func(s *stat) samples { return one(s.Answers) }},
		{"answer_seconds_total", "", "Total round-trip time of probe acks.", func(s *stat) samples { return one(s.AnswerTime.Seconds()) }},
		{"packets_total", "direction", "UDP packets.", func(s *stat) samples {
			return samples{"sent": float64(s.PacketsSent), "received": float64(s.PacketsReceived)}
		}},
		{"packet_bytes_total", "direction", "Bytes in UDP packets.", func(s *stat) samples {
			return samples{"sent": float64(s.BytesSent), "received": float64(s.BytesReceived)}
		}},
		{"messages_lost_total", "", "Messages dropped at a full handler queue.", func(s *stat) samples { return one(s.MessagesLost) }},
		{"key_uses", "", "Packets and TCP frames that this process has encrypted with the current primary key.",
			func(s *stat) samples { return one(s.KeyUses) }},
		{"refused_total", "reason", "Rejected packets, TCP connections and members, by reason.", func(s *stat) samples {
			refused := samples{}
			for reason, count := range s.Refused {
				refused[reason] = float64(count)
			}
			return refused
		}},
	}}
	for _, m := range c.metrics {
		c.descs = append(c.descs, prometheus.NewDesc("nekton_"+m.name, m.help, strings.Fields(m.label), prometheus.Labels{"node": node}))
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
		kind := prometheus.GaugeValue
		if strings.HasSuffix(m.name, "_total") {
			kind = prometheus.CounterValue
		}
		for value, x := range m.read(&s) {
			if m.label == "" {
				ch <- prometheus.MustNewConstMetric(c.descs[i], kind, x)
			} else {
				ch <- prometheus.MustNewConstMetric(c.descs[i], kind, x, value)
			}
		}
	}
}
