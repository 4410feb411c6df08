package memberlist

import (
	"context"
	"errors"
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

// Leave leaves the cluster gracefully. It announces the leave, and waits until some peers have acknowledged it or no
// other member remains, but at most one GossipInterval after the first ack. If there is a Delegate, Leave first allows
// RetransmitMult gossip rounds for its pending broadcasts, and repeats that pause at most twice while they crowd its packets.
// The pauses take at most half of a positive timeout, and end when the last peer goes. The node keeps responding until
// Shutdown, but cannot rejoin. A zero timeout waits indefinitely.
func (m *Memberlist) Leave(timeout time.Duration) error {
	if m.left.Swap(true) {
		<-m.gone
		return nil
	}
	defer close(m.gone)
	ctx, cancel := within(timeout)
	defer cancel()
	if m.config.Delegate != nil { // serf reports a failure if its own leave message arrives later
		m.awaitBroadcasts(timeout)
	}
	heard, missed := m.announceLeave(ctx)
	m.calls.wait()
	if heard == 0 && missed > 0 {
		return errors.New("memberlist: no peer acknowledged the leave")
	}
	return nil
}

// maxLeavePauses limits the pauses of Leave, because a busy application always has broadcasts.
const maxLeavePauses = 3

// awaitBroadcasts gives the delegate's broadcasts time to spread. They take longer while others are queued, as when many members leave.
// Broadcasts that share a packet delay nothing, and must not prolong the leave: the command serf allows it only 3 s.
func (m *Memberlist) awaitBroadcasts(leaveTimeout time.Duration) {
	limit, cancel := within(leaveTimeout - leaveTimeout/2) // rounded up, since zero would be no limit
	defer cancel()
	// The limit may end before the next regular round.
	m.engine.Do(func(now time.Duration, n *node.Node) { n.ExpediteRound(now) })
	for range maxLeavePauses {
		m.wasCrowded.Store(false)
		pause, cancel := context.WithTimeout(limit, time.Duration(m.config.RetransmitMult)*m.config.gossipPace().interval)
		err := m.engine.Until(pause, func(n *node.Node) bool { return n.Core().View().Others() == 0 })
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || !m.engine.HasMessages() || !m.wasCrowded.Load() {
			return
		}
	}
}

// announceLeave returns how many members have acked the leave, and how many may be alive and have not. A silent member must not hold it
// up, because applications allow a leave little more time than memberlist takes, which waits for no ack.
func (m *Memberlist) announceLeave(ctx context.Context) (heard, missed int) {
	m.engine.Do(func(now time.Duration, n *node.Node) { n.Leave(now) })
	isDone := func(n *node.Node) (done bool) {
		heard, missed, done = n.Departed()
		return done
	}
	// The counts tell the outcome, however a wait ends.
	_ = m.engine.Until(ctx, func(n *node.Node) bool { return isDone(n) || heard > 0 })
	ctx, cancel := context.WithTimeout(ctx, m.config.GossipInterval)
	defer cancel()
	_ = m.engine.Until(ctx, isDone)
	return heard, missed
}
