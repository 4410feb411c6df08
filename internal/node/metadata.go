package node

import (
	"time"

	"github.com/nekton-go/nekton/internal/node/values"
)

// Publish spreads the changes that the caller has made to this node's map in Values.
func (n *Node) Publish() {
	if n.open && !n.memberlist {
		n.applyValues(0, n.values.Publish()) // only what peers have sent needs the time
		if n.HasLeft() {
			n.values.GiveUpHandover() // members take no change that follows the leave
		}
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
	if out.Churn {
		n.core.Churn()
	} else if out.Gossip {
		n.core.News()
	}
	if out.Fills {
		n.core.LeftOver()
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
