// Package datadog replaces the package of that name in armon/go-metrics with the one in hashicorp/go-metrics.
package datadog

import "github.com/hashicorp/go-metrics/datadog"

// DogStatsdSink is an alias for [datadog.DogStatsdSink].
type DogStatsdSink = datadog.DogStatsdSink

// NewDogStatsdSink calls [datadog.NewDogStatsdSink].
func NewDogStatsdSink(addr string, hostName string) (*DogStatsdSink, error) {
	return datadog.NewDogStatsdSink(addr, hostName)
}
