package main

import (
	"errors"
	"io"
	"log"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// firewallEnv gives each agent of a process a firewall, and timers that are quick enough for a test of partitions.
const firewallEnv = "NEKTON_BENCH_FIREWALL"

// A firewall is a transport on loopback that blocks outbound traffic to some addresses.
type firewall struct {
	memberlist.Transport
	mu      sync.Mutex
	blocked []string
}

// addFirewall changes the settings of an agent as firewallEnv describes.
func addFirewall(c *serf.Config) (*firewall, error) {
	m := c.MemberlistConfig
	sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{m.BindAddr}, Logger: log.New(io.Discard, "", 0),
	})
	if err != nil {
		return nil, err
	}
	f := &firewall{Transport: sockets}
	m.Transport = f
	m.ProbeInterval, m.ProbeTimeout, m.GossipToTheDeadTime = 400*time.Millisecond, 200*time.Millisecond, time.Second
	c.ReconnectInterval = time.Second
	return f, nil
}

func (f *firewall) block(addrs []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked = addrs
}

func (f *firewall) blocks(addr string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.blocked, addr)
}

func (f *firewall) WriteTo(packet []byte, addr string) (time.Time, error) {
	if f.blocks(addr) {
		return time.Now(), nil
	}
	return f.Transport.WriteTo(packet, addr)
}

func (f *firewall) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if f.blocks(addr) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("blocked by the firewall")}
	}
	return f.Transport.DialTimeout(addr, timeout)
}
