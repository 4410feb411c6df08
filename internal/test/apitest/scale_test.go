package apitest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A sharedCore is a processor that many nodes share. Each packet that one of them reads occupies it for a time, and so does each
// connection.
type sharedCore struct {
	perPacket, perConnection time.Duration
	busy                     chan struct{}
	connections              atomic.Int64 // that were accepted
}

func (c *sharedCore) work(d time.Duration) {
	c.busy <- struct{}{}
	time.Sleep(d)
	<-c.busy
}

type onCore struct {
	nekton.Network
	core *sharedCore
}

func (h onCore) Listen(network, address string) (net.Listener, error) {
	l, err := h.Network.Listen(network, address)
	return listenerOnCore{l, h.core}, err
}

func (h onCore) ListenPacket(network, address string) (net.PacketConn, error) {
	c, err := h.Network.ListenPacket(network, address)
	return packetsOnCore{c, h.core}, err
}

type listenerOnCore struct {
	net.Listener
	core *sharedCore
}

func (l listenerOnCore) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.core.connections.Add(1)
		l.core.work(l.core.perConnection)
	}
	return c, err
}

type packetsOnCore struct {
	net.PacketConn
	core *sharedCore
}

func (p packetsOnCore) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := p.PacketConn.ReadFrom(b)
	if err == nil {
		p.core.work(p.core.perPacket)
	}
	return n, from, err
}

func (c *sharedCore) host(config *nekton.Config) {
	config.Network, config.Logger = onCore{config.Network, c}, slog.New(slog.DiscardHandler)
}

// The admissions alone are seconds of work for the core, which is many times the probe timeout.
func TestAMassStartOnABusyCoreSlowsDown(t *testing.T) {
	testkit.SkipIfShort(t)
	const nodes = 64
	virtual(t, 0, nil, func(c *cluster) {
		core := &sharedCore{perPacket: 250 * time.Microsecond, perConnection: 2500 * time.Microsecond, busy: make(chan struct{}, 1)}
		for range nodes {
			c.start(core.host)
		}
		began := time.Now()
		for !c.all(nodes) && time.Since(began) < 10*time.Second {
			time.Sleep(100 * time.Millisecond)
		}
		took, connections := time.Since(began), core.connections.Load()/nodes
		time.Sleep(5 * time.Second)
		var suspicions uint64
		for _, n := range c.nodes {
			s := n.Stats()
			suspicions += s.FalseAlarms + s.Failed + uint64(s.Suspect)
		}
		c.Logf("%v, %d connections per node, %d suspicions", took, connections, suspicions)
		if took > 8*time.Second || connections > 15 || suspicions > 0 {
			c.Error("the limits are 8 s, 15 connections and no suspicion")
		}
		for _, n := range c.nodes {
			n.Kill()
		}
		time.Sleep(time.Second) // for the work in progress
	})
}

// The seed takes 4 s to accept a connection, in which a joiner that is refused would try six times.
func TestAJoinIsNotRepeatedWhileTheSeedWorksOnIt(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		core := &sharedCore{perConnection: 4 * time.Second, busy: make(chan struct{}, 1)}
		c.start(func(config *nekton.Config) { core.host(config); config.Join, config.Timing.NoIdleStreams = nil, true })
		c.start(func(config *nekton.Config) { config.Timing.NoIdleStreams = true })
		time.Sleep(time.Minute)
		if got := core.connections.Load(); !c.all(2) || got > 2 {
			c.Errorf("both list both: %v; the seed has accepted %d connections, want the join and at most one more", c.all(2), got)
		}
	})
}

// On nekton's wire protocol, a join draws connections from at most 20 members.
func TestFewMembersConnectToAJoiner(t *testing.T) {
	const nodes = 48
	virtual(t, nodes, nil, func(c *cluster) {
		c.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
		time.Sleep(11 * time.Second)
		core := &sharedCore{busy: make(chan struct{}, 1)}
		c.start(core.host)
		time.Sleep(5 * time.Second)
		if got := core.connections.Load(); !c.all(nodes+1) || got > 20 {
			c.Errorf("all list all: %v; the joiner has accepted %d connections, want at most 20", c.all(nodes+1), got)
		}
	})
}

// Two pairs have formed. Then service discovery lists all four nodes, and 100 hosts that are gone.
func TestGroupsMergeAmongStaleSeeds(t *testing.T) {
	for _, partition := range []time.Duration{0, 5 * time.Minute} {
		virtual(t, 0, nil, func(c *cluster) {
			began := time.Now()
			c.Split([]string{"n0", "n1"}, []string{"n2", "n3"})
			for i := range 4 {
				c.start(func(config *nekton.Config) {
					config.Join = nil
					config.Discover = func(context.Context) ([]string, error) {
						if time.Since(began) < 3*time.Second {
							return []string{fmt.Sprint("n", i&2)}, nil
						}
						seeds := []string{"n0", "n1", "n2", "n3"}
						for stale := range 100 {
							seeds = append(seeds, fmt.Sprintf("10.99.0.%d:7946", 1+stale))
						}
						return seeds, nil
					}
				})
			}
			time.Sleep(3*time.Second + partition)
			if !c.all(2) {
				c.Fatal("there are no two pairs")
			}
			c.Heal()
			limit := time.Minute
			if partition > 0 {
				limit = 110 * time.Second // no seed is new any more, and each node of a pair tries all in 96 s
			}
			c.Logf("after a partition of %v: %v", partition, c.until(limit, "the pairs have merged", func() bool { return c.all(4) }))
		})
	}
}
