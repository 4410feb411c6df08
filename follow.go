package nekton

import (
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// follow handles events of the engine, which calls it with its lock held.
func (n *Node) follow(now time.Duration, us *node.Node, events []node.Event) {
	n.cluster.applying.Lock()
	defer n.cluster.applying.Unlock()
	for _, e := range events {
		switch e.Kind {
		case node.Changed:
			m := e.Change.Member
			if e.Change.Replaced {
				go n.stop(false, ErrReplaced) // in another goroutine, because stop waits for this one
			}
			if _, listed := n.Member(m.Name); listed && e.Change.Restarted && e.Change.Was.Live() && m.Name != n.name {
				n.cluster.restarted(m.Name, e.Left, n.inspector.Failures(m.Name))
				n.membership.NoteRestart(m.Claim, e.Left)
			}
			n.copyMember(us, m.Name)
		case node.Leaving:
			if m := n.cluster.beginLeave(e.Name); m != nil {
				n.hints.Update(e.Name, m.values, false)
				n.membership.NoteState(true, member.Claim{Name: m.Name, Addr: m.Addr, State: member.Left}, nil)
			}
		case node.Published:
			n.copyMember(us, e.Name)
		case node.Missed:
			if d, ok := us.Missed(e.Name); ok && !us.IsForgotten(e.Name) {
				n.cluster.setMissed(missedMember(now, d))
			}
		case node.Forgotten:
			n.noteForgotten(&e)
		case node.Status:
			n.logQuorum(us)
			n.cluster.setMajority(us.Quorum.InQuorum())
		case node.NewVoters:
			attach.NoteNewVoters(n.attached)
		case node.Message:
			n.server.EnqueueBroadcast(e.Name, e.Text)
		case node.Skipped:
			n.server.NoteLostBroadcasts(e.Name, e.Count)
		}
	}
}

// copyMember copies a member's current state to n.cluster.
func (n *Node) copyMember(us *node.Node, name string) {
	m := us.Core().View().Get(name)
	if m.State == member.Unknown || us.IsForgotten(name) {
		return
	}
	_, listed := n.Member(name)
	if _, missed := us.Missed(name); missed && !listed {
		return // the row is about an earlier process
	}
	if name == n.name && m.Addr.Addr().IsUnspecified() {
		m.Addr = n.likely
	}
	shown := Member{
		Name: name, Addr: m.Addr, State: stateOf(m.State), Since: time.Now(), Instance: m.Stamp.Boot, Release: us.Release(name),
		Zone: us.Zone(name), Why: inspect.Why(us, &m), values: us.Values.Map(types.NodeId(name)), failures: n.inspector.Failures(name),
	}
	n.hints.Update(name, shown.values, shown.State == Alive && !us.Voting.IsOutranked(name))
	n.cluster.set(shown)
	n.membership.NoteState(listed, m.Claim, shown.Why)
}

// missedMember describes a member whose departure this node has learned from a peer.
func missedMember(now time.Duration, d node.Departure) Member {
	m := Member{Name: d.Name, Addr: d.Addr, State: stateOf(d.State), Since: time.Now().Add(d.Since - now), Instance: d.Life.Boot}
	if m.State == Failed {
		m.Why = &report.Why{Told: true}
	}
	return m
}

// logQuorum logs a change of quorum. It is called with the engine's lock held, before the change is recorded. A node that shuts down
// does not log the loss.
func (n *Node) logQuorum(us *node.Node) {
	has := us.Quorum.InQuorum()
	if has == n.InMajority() || !us.IsOpen() {
		return
	}
	alive, missing := votersOf(us)
	if has {
		n.changes.Info("nekton: quorum gained", n.name, "alive", alive, "missing", missing)
	} else {
		n.changes.Info("nekton: quorum lost", n.name, "alive", alive, "missing", missing)
	}
}
