// Package metrics replaces armon/go-metrics with its successor, hashicorp/go-metrics, which the memberlist drop-in uses. An application
// that still imports armon/go-metrics, directly or through serf, selects it in its go.mod:
//
//	replace github.com/armon/go-metrics => github.com/nekton-go/nekton/memberlist/armon latest
//
// Both import paths then have the same types and the same global sink. The API is that of armon/go-metrics v0.4.1.
package metrics

import (
	"io"
	"net/url"
	"syscall"
	"time"

	"github.com/hashicorp/go-metrics"
)

// Aliases for the types of [github.com/hashicorp/go-metrics].
type (
	AggregateSample = metrics.AggregateSample
	BlackholeSink   = metrics.BlackholeSink
	Config          = metrics.Config
	Encoder         = metrics.Encoder
	FanoutSink      = metrics.FanoutSink
	GaugeValue      = metrics.GaugeValue
	InmemSignal     = metrics.InmemSignal
	InmemSink       = metrics.InmemSink
	IntervalMetrics = metrics.IntervalMetrics
	Label           = metrics.Label
	MetricSink      = metrics.MetricSink
	Metrics         = metrics.Metrics
	MetricsSummary  = metrics.MetricsSummary
	PointValue      = metrics.PointValue
	SampledValue    = metrics.SampledValue
	ShutdownSink    = metrics.ShutdownSink
	StatsdSink      = metrics.StatsdSink
	StatsiteSink    = metrics.StatsiteSink
)

// DefaultSignal is the signal that [DefaultInmemSignal] listens for.
const DefaultSignal = metrics.DefaultSignal

// AddSample calls [metrics.AddSample].
func AddSample(key []string, val float32) { metrics.AddSample(key, val) }

// AddSampleWithLabels calls [metrics.AddSampleWithLabels].
func AddSampleWithLabels(key []string, val float32, labels []Label) {
	metrics.AddSampleWithLabels(key, val, labels)
}

// Default calls [metrics.Default].
func Default() *Metrics { return metrics.Default() }

// DefaultConfig calls [metrics.DefaultConfig].
func DefaultConfig(serviceName string) *Config { return metrics.DefaultConfig(serviceName) }

// DefaultInmemSignal calls [metrics.DefaultInmemSignal].
func DefaultInmemSignal(inmem *InmemSink) *InmemSignal { return metrics.DefaultInmemSignal(inmem) }

// EmitKey calls [metrics.EmitKey].
func EmitKey(key []string, val float32) { metrics.EmitKey(key, val) }

// IncrCounter calls [metrics.IncrCounter].
func IncrCounter(key []string, val float32) { metrics.IncrCounter(key, val) }

// IncrCounterWithLabels calls [metrics.IncrCounterWithLabels].
func IncrCounterWithLabels(key []string, val float32, labels []Label) {
	metrics.IncrCounterWithLabels(key, val, labels)
}

// MeasureSince calls [metrics.MeasureSince].
func MeasureSince(key []string, start time.Time) { metrics.MeasureSince(key, start) }

// MeasureSinceWithLabels calls [metrics.MeasureSinceWithLabels].
func MeasureSinceWithLabels(key []string, start time.Time, labels []Label) {
	metrics.MeasureSinceWithLabels(key, start, labels)
}

// New calls [metrics.New].
func New(conf *Config, sink MetricSink) (*Metrics, error) { return metrics.New(conf, sink) }

// NewGlobal calls [metrics.NewGlobal].
func NewGlobal(conf *Config, sink MetricSink) (*Metrics, error) {
	return metrics.NewGlobal(conf, sink)
}

// NewInmemSignal calls [metrics.NewInmemSignal].
func NewInmemSignal(inmem *InmemSink, sig syscall.Signal, w io.Writer) *InmemSignal {
	return metrics.NewInmemSignal(inmem, sig, w)
}

// NewInmemSink calls [metrics.NewInmemSink].
func NewInmemSink(interval, retain time.Duration) *InmemSink {
	return metrics.NewInmemSink(interval, retain)
}

// NewInmemSinkFromURL calls [metrics.NewInmemSinkFromURL].
func NewInmemSinkFromURL(u *url.URL) (MetricSink, error) { return metrics.NewInmemSinkFromURL(u) }

// NewIntervalMetrics calls [metrics.NewIntervalMetrics].
func NewIntervalMetrics(intv time.Time) *IntervalMetrics { return metrics.NewIntervalMetrics(intv) }

// NewMetricSinkFromURL calls [metrics.NewMetricSinkFromURL].
func NewMetricSinkFromURL(urlStr string) (MetricSink, error) {
	return metrics.NewMetricSinkFromURL(urlStr)
}

// NewStatsdSink calls [metrics.NewStatsdSink].
func NewStatsdSink(addr string) (*StatsdSink, error) { return metrics.NewStatsdSink(addr) }

// NewStatsdSinkFromURL calls [metrics.NewStatsdSinkFromURL].
func NewStatsdSinkFromURL(u *url.URL) (MetricSink, error) { return metrics.NewStatsdSinkFromURL(u) }

// NewStatsiteSink calls [metrics.NewStatsiteSink].
func NewStatsiteSink(addr string) (*StatsiteSink, error) { return metrics.NewStatsiteSink(addr) }

// NewStatsiteSinkFromURL calls [metrics.NewStatsiteSinkFromURL].
func NewStatsiteSinkFromURL(u *url.URL) (MetricSink, error) {
	return metrics.NewStatsiteSinkFromURL(u)
}

// SetGauge calls [metrics.SetGauge].
func SetGauge(key []string, val float32) { metrics.SetGauge(key, val) }

// SetGaugeWithLabels calls [metrics.SetGaugeWithLabels].
func SetGaugeWithLabels(key []string, val float32, labels []Label) {
	metrics.SetGaugeWithLabels(key, val, labels)
}

// Shutdown calls [metrics.Shutdown].
func Shutdown() { metrics.Shutdown() }

// UpdateFilter calls [metrics.UpdateFilter].
func UpdateFilter(allow, block []string) { metrics.UpdateFilter(allow, block) }

// UpdateFilterAndLabels calls [metrics.UpdateFilterAndLabels].
func UpdateFilterAndLabels(allow, block, allowedLabels, blockedLabels []string) {
	metrics.UpdateFilterAndLabels(allow, block, allowedLabels, blockedLabels)
}
