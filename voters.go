package nekton

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

// InMajority reports whether more than half of [Config.Voters] are alive and can reach this node,
// which is included if it votes. Without voters it is false. It is cheap enough to be
// called with every request.
//
// It is not a lock. After a cut, nodes on the smaller side take some six seconds to notice among ten members, and twelve among
// sixty, while the others work on. If what both sides do in this time cannot be repaired, take package lease.
func (n *Node) InMajority() bool { return n.cluster.majority.Load() }

// Voters returns the names of the voters that are alive, and of those that are missing: they are not alive, have been suspect for
// seconds, cannot reach this node and so do not count on it, or have other voters.
func (n *Node) Voters() (alive, missing []string) {
	alive, missing = []string{}, []string{} // in JSON, nil would be null
	n.engine.Do(func(_ time.Duration, node *node.Node) {
		for _, id := range node.Quorum.Nodes() {
			switch v, _ := node.Quorum.Node(id); {
			case !v.QuorumMember:
			case node.Quorum.Votes(id):
				alive = append(alive, string(id))
			default:
				missing = append(missing, string(id))
			}
		}
	})
	slices.Sort(alive)
	slices.Sort(missing)
	return alive, missing
}

// SetVoters replaces [Config.Voters] on this node only. A voter counts for a node only while both have the same voters, so call it on
// every node. It is for emergencies: to go on after more than half of the voters are lost, name those that are left. For everything
// else there is [Node.ChangeVoters].
func (n *Node) SetVoters(names ...string) {
	n.engine.Do(func(now time.Duration, node *node.Node) { node.Vote(now, names) })
}

// ChangeVoters gives the whole cluster other voters. It adds and removes one at a time, so that two sides of a cut never both have a
// majority, and no node loses its majority meanwhile. It returns nil when all living members have the new list.
//
// Change Config.Voters as well before a member restarts, since it begins with those. If one has come back with old voters, call
// ChangeVoters once more with the same names.
//
// The error is [ErrVoters] if nothing was changed, or not all; it says why. That is harmless, and another call goes on from there.
// While members run a release that cannot follow, nothing is changed, and the error names them.
func (n *Node) ChangeVoters(ctx context.Context, names ...string) error {
	var change *node.Change
	n.engine.Do(func(now time.Duration, node *node.Node) { change = node.ChangeVoters(now, names) })
	err := n.engine.Until(ctx, func(*node.Node) bool { return change.Done })
	n.engine.Do(func(_ time.Duration, node *node.Node) {
		if err = cmp.Or(change.Err, err); !change.Done {
			node.StopChange(change)
		}
	})
	if err != nil {
		return fmt.Errorf("nekton: %w: %w", ErrVoters, cmp.Or(n.closed(), withEnd(ctx, err)))
	}
	return nil
}
