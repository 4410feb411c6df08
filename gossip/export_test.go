package gossip

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// On puts a node on a network in memory. Old counts what it sends on memberlist's wire.
func On(network *transport.Network, g Gossiper, old *atomic.Int64) Gossiper {
	g.(*Node).listen = func(addr string) (transport.Transport, error) {
		carrier, err := network.Listen(addr)
		return &counting{carrier, old}, err
	}
	return g
}

// OnHost puts a node of New on a host of package nektontest.
func OnHost(host nekton.Network, g Gossiper) *Node {
	n := g.(*Node)
	n.network = host
	return n
}

// LogTo gives a node of New a logger.
func LogTo(logger *slog.Logger, g *Node) { g.logger = g.logQueue.Before(logger) }

// SpeaksMemberlist reports whether a node has enabled memberlist's wire protocol.
func SpeaksMemberlist(g *Node) bool { return g.memberlist.Load() != nil }

// ChangedAt returns when a peer last published a change.
func ChangedAt(g Gossiper, id types.NodeId) time.Time {
	n := g.(*Node)
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.row(id).updated
}

// DecodeFromPeer decodes a value as if a peer had published it.
func DecodeFromPeer(g *Node, b []byte) any {
	return g.decode("peer", "key", &gobwire.Encoded{Bytes: b})
}

type counting struct {
	transport.Transport
	old *atomic.Int64
}

func (c *counting) WritePacket(b []byte, to netip.AddrPort) error {
	if seal.WireOf(b[0]) == seal.Memberlist {
		c.old.Add(1)
	}
	return c.Transport.WritePacket(b, to)
}
