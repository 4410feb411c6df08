//go:build examples

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// tombstoneTTL is shorter than the program's, so that a test can wait for its end.
const tombstoneTTL = 5 * time.Minute

// A cluster runs members on an in-memory network, in virtual time. Hosts have numbers, and host 0 is the seed.
type cluster struct {
	t       *testing.T
	rules   swim.Rules
	network *transport.Network
	voters  map[types.NodeId]types.NodeUpdate
	all     []*process // in the order of their starts, including those that have exited
}

// A process is one run of a member.
type process struct {
	*node
	t    *testing.T
	host int
	stop context.CancelFunc
	ctx  context.Context // It ends when the process has exited.
}

// withCluster starts the voters n0, n1 and so on, each on the host with its number and with one value.
func withCluster(t *testing.T, size int, rules swim.Rules, test func(*cluster)) {
	defer log.SetOutput(log.Writer())
	log.SetOutput(io.Discard)
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, rules: rules, network: transport.NewNetwork(), voters: map[types.NodeId]types.NodeUpdate{}}
		c.network.Break(network.Fault{Latency: time.Millisecond})
		for host := range size {
			c.voters[types.NodeId(nameOf(host))] = types.NodeUpdate{QuorumMember: true}
		}
		for host := range size {
			c.start(nameOf(host), host, 0).publish("key", "first")
			time.Sleep(time.Second / 3)
		}
		c.expectAgreement(3 * time.Minute)
		time.Sleep(5 * time.Second)
		test(c)
	})
}

func nameOf(host int) string { return fmt.Sprint("n", host) }

func addrOf(host int) netip.AddrPort {
	return netip.MustParseAddrPort(fmt.Sprintf("10.0.%d.1:7946", host))
}

func (c *cluster) newNode(name string, host int) *node {
	socket, err := c.network.Listen(addrOf(host).String())
	if err != nil {
		c.t.Fatal(err)
	}
	n, err := newNode(name, checkedSocket{socket, c.t}, addrOf(0))
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// start runs a member with the cluster's rules and voters. Its instance ID comes from a clock that is late by clockLag.
func (c *cluster) start(name string, host int, clockLag time.Duration) *process {
	n := c.newNode(name, host)
	cfg := n.coreConfig(n.core.View().Self().Claim, rand.New(rand.NewPCG(rand.Uint64(), 0)))
	cfg.Self.Stamp.Life = member.NewLife(0, time.Now().Add(-clockLag), cfg.Rand)
	cfg.Rules = c.rules
	cfg.TombstoneTTL = tombstoneTTL
	n.core = swim.New(cfg)
	n.core.Join(0, []netip.AddrPort{addrOf(0)})
	n.values.Begin(n.self, cfg.Self.Stamp.Life)
	n.quorum.UpdateCluster(0, c.voters)
	return c.run(n, host)
}

func (c *cluster) run(n *node, host int) *process {
	untilStopped, stop := context.WithCancel(context.Background())
	untilExited, exit := context.WithCancel(context.Background())
	go func() {
		defer exit()
		if err := n.run(untilStopped); err != nil && !strings.Contains(err.Error(), "has taken the name") {
			c.t.Errorf("%s exits: %v", n.self, err)
		}
	}()
	p := &process{node: n, t: c.t, host: host, stop: stop, ctx: untilExited}
	c.all = append(c.all, p)
	c.t.Cleanup(p.crash)
	return p
}

func (p *process) hasExited() bool { return p.ctx.Err() != nil }

func (p *process) crash() {
	began := time.Now()
	p.stop()
	<-p.ctx.Done()
	if took := time.Since(began); took > 0 {
		p.t.Errorf("%s stops after %v", p.self, took)
	}
}

func (p *process) leave() {
	p.do(p.ctx, func() { p.core.Leave(p.now()) })
	for done := false; !done && !p.hasExited(); time.Sleep(time.Second / 10) {
		p.do(p.ctx, func() { _, _, done = p.core.Departed() })
	}
	p.crash()
}

func (p *process) publish(key types.StoreKey, value string) {
	p.do(p.ctx, func() {
		if err := p.set(key, value); err != nil {
			p.t.Error(err)
		}
	})
}

func (c *cluster) running() []*process {
	return slices.DeleteFunc(slices.Clone(c.all), (*process).hasExited)
}

// cutOff partitions some hosts from the others.
func (c *cluster) cutOff(hosts ...int) (heal func()) {
	isInside := func(addr netip.AddrPort) bool { return slices.Contains(hosts, int(addr.Addr().As4()[2])) }
	return c.network.Cut(func(from, to netip.AddrPort) bool { return isInside(from) != isInside(to) })
}

// firewall drops the packets and new connections that arrive at a host.
func (c *cluster) firewall(host int) (heal func()) {
	ip := addrOf(host).Addr()
	isInbound := func(from, to *network.Host) bool { return from.Addr.Addr() != ip && to.Addr.Addr() == ip }
	return c.network.Break(network.Fault{Lose: 1, Stateful: true, Between: isInbound})
}

// trafficIn waits, and returns what all members have sent in that time.
func (c *cluster) trafficIn(d time.Duration) (packets, dials int) {
	before := map[*process]transport.Stats{}
	for _, p := range c.running() {
		before[p] = p.socket.Stats()
	}
	time.Sleep(d)
	for p, was := range before {
		is := p.socket.Stats()
		packets += int(is.PacketsOut - was.PacketsOut)
		dials += int(is.StreamsDialed - was.StreamsDialed)
	}
	return packets, dials
}

func (c *cluster) expectStatus(want types.NodeStatus, members ...*process) {
	c.t.Helper()
	for _, p := range members {
		var got types.NodeStatus
		p.do(p.ctx, func() { got = p.quorum.SelfStatus() })
		if got != want {
			c.t.Errorf("%s is %v, want %v", p.self, got, want)
		}
	}
}

func (c *cluster) expectValue(owner *process, want string, readers ...*process) {
	c.t.Helper()
	for _, p := range readers {
		var got []byte
		p.do(p.ctx, func() { got, _ = p.values.Get(owner.self, "key") })
		if string(got) != want {
			c.t.Errorf("%s has %.20q (%d bytes) from %s, want %.20q (%d bytes)", p.self, got, len(got), owner.self, want, len(want))
		}
	}
}

// expectAgreement waits until each running member lists exactly the running members, has their values, and is right about its quorum.
func (c *cluster) expectAgreement(within time.Duration) {
	c.t.Helper()
	deadline := time.Now().Add(within)
	for err := c.checkAgreement(); err != nil; err = c.checkAgreement() {
		if !time.Now().Before(deadline) {
			c.t.Fatalf("after %v, %v", within, err)
		}
		time.Sleep(2 * time.Second)
	}
}

func (c *cluster) checkAgreement() (err error) {
	running := c.running()
	votes := 0
	for _, p := range running {
		if c.voters[p.self].QuorumMember {
			votes++
		}
	}
	hasQuorum := votes > len(c.voters)/2

	for _, owner := range running {
		var stamp member.Stamp
		var want map[types.StoreKey][]byte
		owner.do(owner.ctx, func() {
			stamp = owner.core.View().Self().Stamp
			want = maps.Collect(owner.values.Entries(owner.self))
		})
		for _, p := range running {
			p.do(p.ctx, func() {
				listed := p.core.View().Get(string(owner.self))
				got := maps.Collect(p.values.Entries(owner.self))
				switch status := p.quorum.SelfStatus(); {
				case p.core.View().Live() != len(running):
					err = fmt.Errorf("%s lists %d members, want %d", p.self, p.core.View().Live(), len(running))
				case listed.State != member.Alive || listed.Stamp != stamp:
					err = fmt.Errorf("%s lists %s as %v at %v, want alive at %v", p.self, owner.self, listed.State, listed.Stamp, stamp)
				case !maps.EqualFunc(got, want, bytes.Equal):
					err = fmt.Errorf("%s has %.10q from %s, want %.10q", p.self, got, owner.self, want)
				case (status == types.NODE_STATUS_UP) != hasQuorum:
					err = fmt.Errorf("%s is %v with %d of %d votes", p.self, status, votes, len(c.voters))
				}
			})
		}
	}
	return err
}

// A checkedSocket fails the test if a packet is too large.
type checkedSocket struct {
	transport.Transport
	t *testing.T
}

func (s checkedSocket) WritePacket(b []byte, to netip.AddrPort) error {
	if len(b) > maxPacket {
		s.t.Errorf("a packet has %d bytes", len(b))
	}
	return s.Transport.WritePacket(b, to)
}
