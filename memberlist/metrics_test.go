package memberlist

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-metrics"
)

// A recorder is a global sink that remembers which metrics have arrived, with their labels.
type recorder struct {
	metrics.BlackholeSink
	mu    sync.Mutex
	names map[string]bool
}

func record(t *testing.T) *recorder {
	r, config := &recorder{names: map[string]bool{}}, &metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}
	if _, err := metrics.NewGlobal(config, r); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = metrics.NewGlobal(config, new(metrics.BlackholeSink)) })
	return r
}

func labelled(c *Config) { c.MetricLabels = []metrics.Label{{Name: "cluster", Value: "reef"}} }

func (r *recorder) SetGaugeWithLabels(key []string, _ float32, labels []metrics.Label) {
	name := strings.Join(key, ".")
	for _, label := range labels {
		name += ";" + label.Name + "=" + label.Value
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names[name] = true
}

func (r *recorder) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	r.SetGaugeWithLabels(key, value, labels)
}

func (r *recorder) IncrCounterWithLabels(key []string, value float32, labels []metrics.Label) {
	if value > 0 {
		r.SetGaugeWithLabels(key, value, labels)
	}
}

// expect checks that the metrics have arrived since the last call. A name may be followed by further labels.
func (r *recorder) expect(t *testing.T, names ...string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range names {
		name, more, found := strings.Cut(name, ";")
		if name = "memberlist." + name + ";cluster=reef"; found {
			name += ";" + more
		}
		if !r.names[name] {
			t.Errorf("%s is missing from %v", name, r.names)
		}
	}
	clear(r.names)
}

func TestMetricsHaveTheNamesOfMemberlist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink, w := record(t), new(wire)
		join(t, w.start(t, "b", labelled), w.start(t, "a", labelled))
		time.Sleep(time.Minute)
		sink.expect(t, "msg.alive", "health.score", "node.instances;node_state=alive", "udp.sent", "udp.received", "tcp.accept",
			"tcp.connect", "tcp.sent", "pushPullNode")
	})
}

func TestTrafficCountersArriveInEveryIntervalOfASink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink, w := record(t), new(wire)
		join(t, w.start(t, "b", nil), w.start(t, "a", func(c *Config) { labelled(c); c.QueueCheckInterval = 0 }))
		for range 10 {
			time.Sleep(3 * time.Second)
			sink.expect(t, "udp.sent", "udp.received")
		}
	})
}
