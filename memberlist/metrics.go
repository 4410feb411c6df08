package memberlist

import (
	"slices"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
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

// measure emits these metrics every QueueCheckInterval, until Shutdown: memberlist.health.score, .node.instances,
// .udp.sent, .udp.received, .tcp.connect, .tcp.accept and .tcp.sent.
func (m *Memberlist) measure() {
	if m.config.QueueCheckInterval <= 0 {
		return
	}
	ticker := time.NewTicker(m.config.QueueCheckInterval)
	defer ticker.Stop()
	var before transport.Stats
	var streamed uint64
	for {
		select {
		case <-ticker.C:
		case <-m.ended:
			return
		}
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
		now, sent := m.engine.Traffic(), m.engine.SentOnStreams()
		for _, c := range []struct {
			way, what string
			count     uint64
		}{
			{"udp", "sent", now.PacketBytesOut - before.PacketBytesOut}, {"udp", "received", now.PacketBytesIn - before.PacketBytesIn},
			{"tcp", "connect", now.StreamsDialed - before.StreamsDialed}, {"tcp", "accept", now.StreamsAccepted - before.StreamsAccepted},
			{"tcp", "sent", sent - streamed},
		} {
			metrics.IncrCounterWithLabels([]string{"memberlist", c.way, c.what}, float32(c.count), labels)
		}
		before, streamed = now, sent
	}
}
