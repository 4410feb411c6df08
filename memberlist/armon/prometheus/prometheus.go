// Package prometheus replaces the package of that name in armon/go-metrics with the one in hashicorp/go-metrics.
package prometheus

import (
	"time"

	"github.com/hashicorp/go-metrics/prometheus"
)

// Aliases for the types of [github.com/hashicorp/go-metrics/prometheus].
type (
	CounterDefinition  = prometheus.CounterDefinition
	GaugeDefinition    = prometheus.GaugeDefinition
	PrometheusOpts     = prometheus.PrometheusOpts
	PrometheusPushSink = prometheus.PrometheusPushSink
	PrometheusSink     = prometheus.PrometheusSink
	SummaryDefinition  = prometheus.SummaryDefinition
)

// DefaultPrometheusOpts holds the options of [NewPrometheusSink]. Applications may change them.
var DefaultPrometheusOpts = prometheus.DefaultPrometheusOpts

// NewPrometheusSink creates a sink with [DefaultPrometheusOpts].
func NewPrometheusSink() (*PrometheusSink, error) {
	return NewPrometheusSinkFrom(DefaultPrometheusOpts)
}

// NewPrometheusPushSink calls [prometheus.NewPrometheusPushSink].
func NewPrometheusPushSink(address string, pushInterval time.Duration, name string) (*PrometheusPushSink, error) {
	return prometheus.NewPrometheusPushSink(address, pushInterval, name)
}

// NewPrometheusSinkFrom calls [prometheus.NewPrometheusSinkFrom].
func NewPrometheusSinkFrom(opts PrometheusOpts) (*PrometheusSink, error) {
	return prometheus.NewPrometheusSinkFrom(opts)
}
