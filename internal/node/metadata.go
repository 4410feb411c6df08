package node

import (
	"time"

	"github.com/nekton-go/nekton/internal/node/values"
)

// Publish spreads the changes that the caller has made to this node's map in Values.
func (n *Node) Publish() {
	if n.open && !n.memberlist {
		n.applyValues(0, n.values.Publish()) // only what peers have sent needs the time
	}
	n.events = append(n.events, Event{Kind: Published, Name: n.cfg.Name})
}

// applyValues does what the replicator asks for.
func (n *Node) applyValues(now time.Duration, out values.Outcome) {
	for _, u := range out.Updates {
		if u.Err != nil {
			n.events = append(n.events, Event{Kind: Rejected, Name: u.Name, Err: u.Err})
			continue
		}
		n.core.Publish(u.Name, u.Hash)
		if u.Changed {
			n.emit(now, Event{Kind: Published, Name: u.Name})
		}
	}
	if out.Gossip {
		n.core.News()
	}
	if out.Churn {
		n.core.Churn()
	}
	if out.Renew {
		n.core.Renew(now)
	}
	if out.Missing.IsValid() {
		n.core.Repairs().Missing(now, out.Missing)
	}
	if out.PullUntil != 0 {
		n.core.Repairs().Asked(out.PullUntil)
	}
}

// holdEvents holds back the events of a member until it has arrived: see values.Arrival.
func (n *Node) holdEvents(name string) {
	if n.heldEvents == nil {
		n.heldEvents = map[string][]Event{}
	}
	if _, held := n.heldEvents[name]; !held {
		n.heldEvents[name] = nil
	}
}

// endArrivals emits the events of the members that have arrived. It returns when to call it again.
func (n *Node) endArrivals(now time.Duration) (next time.Duration) {
	resumed, _ := n.core.LastStall()
	arrived, next := n.values.EndArrivals(now, resumed, n.core.View())
	for _, a := range arrived {
		events := n.heldEvents[a.Name]
		delete(n.heldEvents, a.Name)
		for _, e := range events {
			e.Left = a.Left
			n.emit(now, e)
		}
	}
	if len(n.heldEvents) == 0 {
		n.heldEvents = nil // a map never shrinks
	}
	return next
}

// Meeting reports whether there are members that have not answered yet, or whose metadata is still in transit.
func (n *Node) Meeting() bool { return n.core.Meeting() || len(n.heldEvents) > 0 }
