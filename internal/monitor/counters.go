package monitor

import (
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
)

// Counters are the metrics that do not depend on a node's API. The fields of nekton.Stats document them.
type Counters struct {
	Protocol swim.Stats
	UDP      transport.Stats

	Joined, Failed, Left           uint64
	Flapping, HealthScore          int
	TCPBytesSent, TCPBytesReceived uint64
	KeyUses                        uint64
	KeyFingerprint                 string
	Refused                        map[string]uint64
}

// Read returns the counters of a node, whose engine may be closed. It is called without the engine's lock.
func Read(e *engine.Engine, in *inspect.Inspector, members *Membership, keys *seal.Keyring) Counters {
	c := Counters{
		UDP: e.Traffic(), TCPBytesSent: e.SentOnStreams(), TCPBytesReceived: e.ReceivedOnStreams(),
		KeyUses: keys.Uses(), Refused: e.Refused(),
	}
	if fingerprints := inspect.Fingerprints(keys.Keys()); len(fingerprints) > 0 {
		c.KeyFingerprint = fingerprints[0]
	}
	e.Read(func(_ time.Duration, n *node.Node) {
		c.Protocol = n.Core().Stats()
		c.HealthScore = n.Core().Health()
		c.Flapping = in.CountFlapping(n)
		c.Joined = members.joined
		c.Failed = members.failed
		c.Left = members.left
	})
	return c
}
