package node

import (
	"maps"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// The core postpones its timers by the length of each stall, so in a node that keeps stalling they never expire. That node also reads its
// packets late, and a ping that has waited for a minute looks like a new one. So it would keep its quorum long after its peers have
// declared it failed.
//
// Only an ack shows its age, because the node knows when it has sent the ping. A node that takes longer than the suspicion timeout to read
// an ack cannot refute in time either. So once it has stalled for that long without a timely ack, it pings over TCP. If it stalls for as
// long again, it is behind, and counts no peer for quorum.
type lag struct {
	stalled  time.Duration            // the sum of the stalls since the last timely ack
	stallEnd time.Duration            // the end of the last stall in that sum
	pings    map[uint32]time.Duration // when the recent pings were sent, by sequence number; nil unless stalled is positive
	askAt    time.Duration            // when the next ping over TCP may be sent
	isBehind bool
}

// minLagLimit is the default suspicion timeout of package nekton. Shorter timeouts are common in tests whose nodes share a loaded process,
// and those nodes stall together without declaring each other failed.
const minLagLimit = 4 * time.Second

// lagLimit returns the suspicion timeout, but at least minLagLimit.
func (n *Node) lagLimit() time.Duration {
	p := &n.cfg.Protocol
	peers := member.Config{ProbeInterval: p.ProbeInterval, SuspicionMult: p.SuspicionMult, ForgivenPause: p.ForgivenPause}
	return max(peers.SuspicionTimeout(n.core.View().Live(), 0, 0), minLagLimit)
}

// followLag adds a new stall to the sum, and decides whether the node is behind. A node without voters has no quorum to lose.
func (n *Node) followLag(now time.Duration, r *swim.Ready) {
	l := &n.lag
	end, length := n.core.LastStall()
	if end != l.stallEnd {
		l.stallEnd = end
		if voters, _, _ := n.Quorum.Count(); voters > 0 {
			l.stalled += min(length, n.lagLimit()) // A node catches up at once after a single pause, however long that was.
		}
	}
	if l.stalled == 0 {
		return
	}

	limit := n.lagLimit()
	if now-end > limit {
		n.endLag(now) // The timers are running again, and acks may be late only because the network is slow.
		return
	}
	if l.stalled > 2*limit && !l.isBehind {
		l.isBehind = true
		n.recountAt = now
	}

	if l.stalled > limit && now >= l.askAt {
		l.askAt = now + l.stalled/3 // The longer the node has been behind, the less work it adds.
		n.pingOverTCP(r)
	}
	l.notePings(now, limit, r)
}

// pingOverTCP gets an ack that does not wait behind the unread packets. The prober would send such a ping too, but its timers stand still.
func (n *Node) pingOverTCP(r *swim.Ready) {
	view := n.core.View()
	for _, m := range view.Pick(n.rng, 1, func(m member.Member) bool { return m.State == member.Alive }) {
		r.Dials = append(r.Dials, entries.Ping(view, &m, n.rng.Uint32(), nil))
	}
}

// notePings records the pings that are about to be sent, and forgets those whose acks would be late.
func (l *lag) notePings(now, limit time.Duration, r *swim.Ready) {
	if l.pings == nil {
		l.pings = map[uint32]time.Duration{}
	}
	maps.DeleteFunc(l.pings, func(_ uint32, sent time.Duration) bool { return now-sent > limit })
	for i := range r.Packets {
		if ping := &r.Packets[i].Probe; ping.Kind == probe.Ping {
			l.pings[ping.Seq] = now
		}
	}
	for i := range r.Dials {
		if ping := &r.Dials[i].First; ping.Kind == swim.FramePing {
			l.pings[ping.Seq] = now
		}
	}
}

// noteAck ends the lag if an ack, over UDP or TCP, is timely.
func (n *Node) noteAck(now time.Duration, seq uint32) {
	if sent, ok := n.lag.pings[seq]; ok && now-sent <= n.lagLimit() {
		n.endLag(now)
	}
}

func (n *Node) endLag(now time.Duration) {
	if n.lag.isBehind {
		n.recountAt = now
	}
	n.lag = lag{stallEnd: n.lag.stallEnd}
}
