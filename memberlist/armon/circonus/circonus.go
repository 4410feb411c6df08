// Package circonus replaces the package of that name in armon/go-metrics with the one in hashicorp/go-metrics.
package circonus

import "github.com/hashicorp/go-metrics/circonus"

// Aliases for the types of [github.com/hashicorp/go-metrics/circonus].
type (
	CirconusSink = circonus.CirconusSink
	Config       = circonus.Config
)

// NewCirconusSink calls [circonus.NewCirconusSink].
func NewCirconusSink(cc *Config) (*CirconusSink, error) { return circonus.NewCirconusSink(cc) }
