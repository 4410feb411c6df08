package heartbeat_test

import (
	"net"
	"sync"
	"time"
)

// limitUplinks gives each node a bandwidth for UDP, in bytes per second.
func (c *cluster) limitUplinks(bandwidth int64) {
	for _, n := range c.nodes {
		n.uplink.Store(bandwidth)
	}
}

// A policedConn drops the datagrams that exceed its node's uplink for longer than a burst.
type policedConn struct {
	net.PacketConn
	node *node

	mu     sync.Mutex // guards idleAt
	idleAt time.Time
}

func (n *node) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := n.Network.ListenPacket(network, address)
	if err != nil {
		return nil, err
	}
	return &policedConn{PacketConn: conn, node: n}, nil
}

func (p *policedConn) WriteTo(datagram []byte, to net.Addr) (int, error) {
	const burst = 300 * time.Millisecond
	p.mu.Lock()
	defer p.mu.Unlock()
	if bandwidth := p.node.uplink.Load(); bandwidth > 0 {
		backlog := max(time.Until(p.idleAt), 0)
		if backlog > burst {
			return len(datagram), nil
		}
		p.idleAt = time.Now().Add(backlog + time.Second*time.Duration(len(datagram)+udpHeaders)/time.Duration(bandwidth))
	}
	return p.PacketConn.WriteTo(datagram, to)
}
