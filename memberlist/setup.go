package memberlist

import (
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
)

// memberlist reads its Config at each use, so applications finish their setup between Create and the first join. This package therefore
// reads a delegate at each call too. It reads none on a timer before it has seen it set, since that would race with the assignment.

// pollers records which delegates have a goroutine that polls them.
type pollers struct{ broadcasts, selection bool }

// adoptSetup acts on what the application has set up so far. It runs at every push-pull in either direction, not only at the first join: a
// seed may never call Join, and peers can reach a restarted node before its setup is done.
func (m *Memberlist) adoptSetup() {
	m.publishAssignedMeta()
	m.startPollers()
}

// startPollers starts the goroutines for the delegates that are set, and have none yet.
func (m *Memberlist) startPollers() {
	m.engine.Do(func(_ time.Duration, n *node.Node) {
		select {
		case <-m.ended: // Shutdown takes the engine's lock before it waits for goroutines
			return
		default:
		}
		if !m.polls.broadcasts && m.config.Delegate != nil {
			m.polls.broadcasts = true
			m.group.Go(m.talk)
		}
		if !m.polls.selection && m.config.selectionInterval() > 0 {
			m.polls.selection = true
			n.Select(new(swim.Selection)) // no member, until the delegate has chosen
			m.group.Go(m.pollSelection)
		}
	})
}
