package memberlist

import (
	"slices"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/nekton-go/nekton/swim/member"
)

// count increments memberlist.msg.alive, .suspect or .dead for a member's state transition.
func (m *Memberlist) count(s member.State) {
	name := s.String()
	if s == member.Left {
		name = "dead"
	}
	metrics.IncrCounterWithLabels([]string{"memberlist", "msg", name}, 1, m.config.MetricLabels)
}

// since emits a timing metric.
func (m *Memberlist) since(what string, began time.Time) {
	metrics.MeasureSinceWithLabels([]string{"memberlist", what}, began, m.config.MetricLabels)
}

// emitGauges emits memberlist.health.score and .node.instances every QueueCheckInterval, until Shutdown.
func (m *Memberlist) emitGauges() {
	m.every(m.config.QueueCheckInterval, func() {
		labels, count := m.config.MetricLabels, map[member.State]int{}
		m.mu.Lock()
		for o := range m.core.View().All() {
			count[o.State]++
		}
		m.mu.Unlock()
		metrics.SetGaugeWithLabels([]string{"memberlist", "health", "score"}, float32(m.GetHealthScore()), labels)
		for s := member.Alive; s <= member.Left; s++ {
			state := metrics.Label{Name: "node_state", Value: s.String()}
			metrics.SetGaugeWithLabels([]string{"memberlist", "node", "instances"}, float32(count[s]), append(slices.Clip(labels), state))
		}
	})
}

// trafficInterval is how often the traffic counters are emitted. memberlist emits them with each packet, so every aggregation interval
// of a sink has them. That interval is 10 s in serf and Consul.
const trafficInterval = time.Second

// emitTraffic emits memberlist.udp.sent, .udp.received, .tcp.connect, .tcp.accept and .tcp.sent, until Shutdown. Like memberlist, it
// does not emit a counter that has not changed.
func (m *Memberlist) emitTraffic() {
	keys := [...][2]string{{"udp", "sent"}, {"udp", "received"}, {"tcp", "connect"}, {"tcp", "accept"}, {"tcp", "sent"}}
	var emitted [len(keys)]uint64
	m.every(trafficInterval, func() {
		t := m.engine.Traffic()
		totals := [len(keys)]uint64{t.PacketBytesOut, t.PacketBytesIn, t.StreamsDialed, t.StreamsAccepted, m.engine.SentOnStreams()}
		for i, key := range keys {
			if added := totals[i] - emitted[i]; added > 0 {
				metrics.IncrCounterWithLabels([]string{"memberlist", key[0], key[1]}, float32(added), m.config.MetricLabels)
			}
		}
		emitted = totals
	})
}
