package nekton

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

const (
	soon  = time.Second      // between join attempts while the node is alone
	later = 30 * time.Second // between join attempts once it has peers
)

// look resolves the seeds and passes them to the protocol. It repeats until the node closes, because DNS records may change.
func (n *Node) look() {
	defer n.seeds.Wait()
	for {
		self, _ := n.Member(n.name)
		addrs := n.seeds.Find(n.ctx, self.Addr, n.alone())
		n.engine.Do(func(now time.Duration, node *node.Node) { node.Join(now, addrs) })
		pause := soon
		if !n.alone() {
			pause = later
		}
		select {
		case <-time.After(pause):
		case <-n.ctx.Done():
			return
		}
	}
}

func (n *Node) alone() bool { return n.cluster.snapshot().count <= 1 }

// names returns the addresses of Join and Discover.
func (n *Node) names(ctx context.Context) (names []string, err error) {
	if n.config.Discover != nil {
		names, err = n.discover(ctx)
	}
	return slices.DeleteFunc(slices.Concat(n.config.Join, names), isEmpty), err
}

// haveTried records the result of a join attempt at addr.
func (n *Node) haveTried(addr netip.AddrPort, err error) {
	n.seeds.Tried(addr, wrapRefused(err))
}

// joined reports whether the node has caught up with another member at some time, or has no member to join. It is called with the
// engine's lock held.
func (n *Node) joined(*node.Node) bool {
	return n.engine.HasJoinedLocked() || n.alone() && !n.expectsOthers()
}

// expectsOthers reports whether Config.Join or Config.Discover names another node, or may do so once its names are resolved.
func (n *Node) expectsOthers() bool {
	found := n.seeds.Outcome()
	return found.Open || found.Err != nil || found.Others
}

// whyAlone explains why the node has no peer. It is called with the engine's lock held.
func (n *Node) whyAlone(now time.Duration, us *node.Node) error {
	core := us.Core()
	if core.View().Others() > 0 {
		return errors.New("members have responded and their metadata is still in transit; the link may be slow")
	}
	var aloneSince time.Duration // earlier attempts say nothing about why the last peer was lost
	for m := range core.View().All() {
		if m.Name != n.name {
			aloneSince = max(aloneSince, m.Since)
		}
	}
	found := n.seeds.OutcomeSince(time.Now().Add(aloneSince - now))
	switch unmet := core.Unmet(); {
	case found.Err != nil || !found.Others:
		return found.Err
	case len(unmet) > 0 && unmet[len(unmet)-1].At > aloneSince:
		return errors.New("a peer responded but is unreachable at its advertised address; check its Config.Advertise")
	}
	return errors.New("a peer responded but is not a member yet")
}
