package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

var (
	errRunning    = errors.New("node is already running")
	errNotRunning = fmt.Errorf("node is not running: %w", net.ErrClosed)
)

func (g *gossiper) Start(c types.GossipStartConfiguration) error {
	err := g.begin(c)
	if err == nil {
		g.warnIfInactive(c.ActiveMap)
		err = g.join()
	}
	if err != nil {
		g.logger.Warn("gossip: Start returned an error", "node", g.meta.Id, "error", err) // many applications ignore the error
		g.lines.Flush(time.Second)
		return fmt.Errorf("gossip: start: %w", err)
	}
	return nil
}

// begin starts the node as a cluster of one. In an inactive domain it opens no sockets yet.
func (g *gossiper) begin(c types.GossipStartConfiguration) error {
	g.phase.Lock()
	defer g.phase.Unlock()
	if g.problem != nil {
		return g.problem
	}
	if g.running() {
		return errRunning
	}
	if p := c.QuorumProviderType; !quorum.IsRule(p) {
		g.logger.Warn("gossip: unknown quorum provider; using FAILURE_DOMAINS", "node", g.meta.Id, "provider", p)
	}
	cfg := quorum.StartConfig{
		Provider: c.QuorumProviderType, ActiveMap: c.ActiveMap, QuorumTimeout: g.intervals.QuorumTimeout, Domains: map[types.NodeId]string{},
	}
	g.mu.Lock()
	g.seeds, g.places, g.began, g.found = g.newSeeds(), nil, time.Now(), false
	for id, n := range c.Nodes {
		cfg.Domains[id] = n.ClusterDomain
		if n.KnownUrl != "" {
			g.places = append(g.places, g.withPort(n.KnownUrl))
		}
	}
	g.node.Quorum.Start(cfg)
	g.ctx, g.end = context.WithCancel(context.Background())
	g.mu.Unlock()
	err := g.open()
	if err != nil {
		g.end()
		g.mu.Lock()
		g.node.Quorum.Stop()
		g.mu.Unlock()
	}
	return err
}

// warnIfInactive logs an active map that leaves out this node's domain. A mistyped name would otherwise go unnoticed.
func (g *gossiper) warnIfInactive(active types.ClusterDomainsActiveMap) {
	g.mu.Lock()
	domain := g.node.Quorum.SelfDomain()
	isActive := g.node.Quorum.DomainActive(domain)
	g.mu.Unlock()
	if !isActive {
		g.logger.Warn("gossip: this node has no quorum until its cluster domain is active",
			"node", g.meta.Id, "domain", domain, "map", fmt.Sprint(active))
	}
}

// running reports whether the node is between Start and Stop.
func (g *gossiper) running() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ctx != nil && g.ctx.Err() == nil
}

// open opens the sockets, unless they are already open or the node's domain is inactive. It is called with phase held.
func (g *gossiper) open() error {
	g.mu.Lock()
	wait := g.engine != nil || !g.node.Quorum.DomainActive(g.node.Quorum.SelfDomain())
	g.mu.Unlock()
	if wait {
		return nil
	}
	carrier, err := g.listen(g.addr)
	if err != nil {
		return err
	}
	at, err := transport.Advertise(g.ctx, nil, carrier.LocalAddr(), "")
	if err != nil {
		return errors.Join(err, carrier.Close())
	}
	var in *inspect.Inspector
	in = inspect.New(func(q report.Question) report.Answer { return g.completeReport(in.Report(q), q) })
	e := engine.New(g.node, engine.Config{
		Transport: carrier, Advertise: at, Layer: seal.V2(nil), Wire: g.wire(),
		Generation: g.meta.GenNumber, Logger: g.logger, Lock: &g.mu,
		Follow: g.follow, Answer: noMessages, Tried: g.tried, Other: g.onMemberlist, Inspector: in,
	})
	g.mu.Lock()
	g.engine = e
	g.mu.Unlock()
	e.Run()
	g.group.Add(1)
	go g.watch()
	return nil
}

// wire returns nekton's wire protocol for this cluster ID and gossip version, which only a hash of both identifies.
func (g *gossiper) wire() *wirev2.Wire {
	name := func(version string) string { return g.meta.ClusterId + "\x00" + version }
	return wirev2.New(name(g.meta.GossipVersion), name(types.DEFAULT_GOSSIP_VERSION), name(types.GOSSIP_VERSION_2))
}

func noMessages(string, []byte) ([]byte, error) {
	return nil, errors.New("this program takes no messages")
}

// watch runs once per second until Stop: it calls settle, restores overridden statuses, and logs changes of the node's
// own status.
func (g *gossiper) watch() {
	defer g.group.Done()
	status := types.NODE_STATUS_NOT_IN_QUORUM
	for {
		g.settle()
		g.do(func(now time.Duration, n *node.Node) {
			n.Quorum.HandleEvent(now, types.SELF_ALIVE) // restores this node's status
			for _, id := range n.Quorum.Nodes() {
				if q, _ := n.Quorum.Node(id); q.Status != types.NODE_STATUS_UP && id != g.self && n.Lives(id) {
					n.Quorum.HandlePeerAlive(now, id) // the application has overridden the status
				}
			}
		})
		if now := g.GetSelfStatus(); now != status {
			g.logger.Info("gossip: node status changed", "node", g.meta.Id, "from", status, "to", now)
			status = now
		}
		select {
		case <-time.After(time.Second):
		case <-g.ctx.Done():
			return
		}
	}
}

func (g *gossiper) Stop(leaveTimeout time.Duration) error {
	g.phase.Lock()
	defer g.phase.Unlock()
	if !g.running() {
		if g.late {
			g.late = false
			return nil
		}
		return fmt.Errorf("gossip: stop: %w", errNotRunning)
	}
	heard, missed := 0, 0
	if leaveTimeout > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		for _, e := range []*engine.Engine{g.engine, g.memberlist.Load()} {
			if e != nil {
				h, m := e.Leave(ctx)
				heard, missed = heard+h, missed+m
			}
		}
	}
	g.end()
	g.closeMemberlist()
	if g.engine != nil {
		_ = g.engine.Close(leaveTimeout > 0)
	}
	g.group.Wait()
	g.seeds.Wait()
	g.lines.Flush(time.Second)
	g.mu.Lock()
	g.engine = nil
	g.node.Quorum.Stop()
	g.mu.Unlock()
	if g.late = missed > 0 && heard == 0; g.late {
		return errors.New("gossip: stop: node stopped, but no peer acknowledged the leave")
	}
	return nil
}

func (g *gossiper) UpdateClusterDomainsActiveMap(active types.ClusterDomainsActiveMap) error {
	err := error(errNotRunning)
	if g.running() {
		g.do(func(now time.Duration, n *node.Node) { n.Quorum.UpdateActiveMap(now, active) })
		g.warnIfInactive(active)
		var opened bool
		if opened, err = g.activate(); opened {
			err = g.join()
		}
	}
	if err != nil {
		return fmt.Errorf("gossip: update active domains: %w", err)
	}
	return nil
}

func (g *gossiper) UpdateSelfClusterDomain(selfFailureDomain string) {
	g.do(func(now time.Duration, n *node.Node) { n.Quorum.SetSelfDomain(now, selfFailureDomain) })
	if _, err := g.activate(); err != nil {
		g.logger.Warn("gossip: cannot join after changing the failure domain", "node", g.meta.Id, "error", err)
	}
}

// activate opens the sockets of a node that was waiting for its domain, and adds the addresses of all known nodes to
// its seeds.
func (g *gossiper) activate() (opened bool, err error) {
	g.phase.Lock()
	defer g.phase.Unlock()
	if g.engine != nil || !g.running() {
		return false, nil
	}
	g.mu.Lock()
	for _, r := range g.rows {
		if r.addr != "" {
			g.places = append(g.places, g.withPort(r.addr))
		}
	}
	g.mu.Unlock()
	err = g.open()
	return g.engine != nil, err
}
