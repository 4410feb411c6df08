// Package types is a part of the stub.
package types

type (
	NodeId          string
	GossipIntervals struct{}
)
