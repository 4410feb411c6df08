package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/engine/seeds"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/transport"
)

// withPort appends this node's port to a peer address that has none.
func (g *gossiper) withPort(addr string) string {
	if _, _, err := net.SplitHostPort(addr); err == nil {
		return addr
	}
	_, port, _ := net.SplitHostPort(g.addr)
	return net.JoinHostPort(strings.Trim(addr, "[]"), port)
}

// newSeeds returns the seed tracker for one run, which resolves the addresses in g.places.
func (g *gossiper) newSeeds() *seeds.Seeds {
	return seeds.New(func(context.Context) ([]string, error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		return slices.Clone(g.places), nil
	}, func(ctx context.Context, name string) ([]netip.AddrPort, error) {
		return transport.Resolve(ctx, nil, name)
	})
}

// enoughForSeeds is how long a node tries to reach quorum through its seeds alone.
const enoughForSeeds = 5 * time.Second

// lookUp returns the addresses to join through. These are the seeds and, if they do not lead to quorum, also the
// addresses from UpdateCluster, since all seeds may have moved at once. A node without seeds waits for peers to contact
// it.
func (g *gossiper) lookUp() []netip.AddrPort {
	g.mu.Lock()
	seeds, ctx, living := g.seeds, g.ctx, g.living()
	var named []netip.AddrPort
	if !g.found && len(g.places) > 0 && time.Since(g.began) > enoughForSeeds {
		for _, r := range g.rows {
			if at, err := netip.ParseAddrPort(g.withPort(r.addr)); err == nil {
				named = append(named, at)
			}
		}
	}
	g.mu.Unlock()
	return append(seeds.Find(ctx, living[g.self], len(living) <= 1), named...)
}

// join waits until a peer has accepted this node, or all seeds have been tried.
func (g *gossiper) join() (err error) {
	g.lookUp()
	g.mu.Lock()
	e, ctx := g.engine, g.ctx
	g.mu.Unlock()
	if e != nil && e.Until(ctx, func(*node.Node) (done bool) { done, err = g.joined(); return done }) != nil {
		return errNotRunning
	}
	return err
}

// joined reports whether the join has finished, and its result. If no other seed responds, the join still succeeds when
// one seed is this node's own address. It is called with mu held.
func (g *gossiper) joined() (done bool, err error) {
	found := g.seeds.Outcome()
	switch {
	case found.Met || len(g.living()) > 1:
		return true, nil
	case found.Open:
		return false, nil
	case found.Self || found.Err == nil:
		return true, nil
	}
	return true, fmt.Errorf("could not join through any seed, retrying in the background: %w", found.Err)
}

// tried records the result of a join attempt over nekton's protocol. A peer that closes the connection may support only
// memberlist's protocol, so the node falls back to that.
func (g *gossiper) tried(at netip.AddrPort, err error) {
	if !transport.IsHangUp(err) || g.onMemberlist(true) == nil {
		g.seeds.Tried(at, err)
		return
	}
	g.do(func(now time.Duration, n *node.Node) {
		g.here = without(g.here, at) // until its protocol is known
		n.Join(now, g.here)
	})
}
