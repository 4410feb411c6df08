package histories

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	vetoed   = "vetoed"   // metadata that NotifyMerge rejects
	filtered = "filtered" // metadata that NotifyAlive rejects
)

func show(n *memberlist.Node) string { return n.Name + " " + n.Address() + " " + string(n.Meta) }

// identify returns the latest process that fits a node, and checks that a delegate may be shown it. The caller holds the lock.
func (p *process) identify(call string, n *memberlist.Node) *process {
	for _, q := range slices.Backward(p.h.all) {
		if q.name == n.Name && q.addr == n.Address() && slices.Contains(q.metas, string(n.Meta)) {
			if !q.stopped.IsZero() && time.Since(q.stopped) >= settleTime {
				p.h.require(false, p.lawOnLongGone(call, n), p, show(n), n.State, time.Since(q.stopped))
			}
			return q
		}
	}
	p.h.require(false, call+" shows only what a process has announced", p, show(n))
	return p
}

// lawOnLongGone returns the law that a call breaks by showing a long-gone process.
func (p *process) lawOnLongGone(call string, n *memberlist.Node) string {
	switch {
	case call == "NotifyMerge" && n.Name == p.name:
		return noOwnTombstone
	case n.State == memberlist.StateLeft && p.h.hidden[n.Name].After(time.Now()):
		return noDelayedLeave
	}
	return call + " shows no long-gone peer"
}

func (p *process) NotifyJoin(n *memberlist.Node) {
	p.h.locked(func() {
		q := p.identify("NotifyJoin", n)
		p.h.require(p.listed[n.Name] == "", "NotifyJoin is for an unlisted name", p, show(n))
		p.h.require(p.approved[show(n)], "NotifyJoin follows NotifyAlive", p, show(n))
		if !p.isUnwelcome && q.meta != vetoed { // a veto stops the join, but not the gossip that follows
			p.h.require(!q.isUnwelcome, "a twin or a filtered node is not listed", p, show(n))
		}
		p.listed[n.Name] = show(n)
	})
}

func (p *process) NotifyUpdate(n *memberlist.Node) {
	p.h.locked(func() {
		p.identify("NotifyUpdate", n)
		p.h.require(p.listed[n.Name] != "" && p.listed[n.Name] != show(n), "NotifyUpdate changes a listed member", p, show(n))
		p.h.require(p.approved[show(n)] || n.Name == p.name, "NotifyUpdate of a peer follows NotifyAlive", p, show(n))
		p.listed[n.Name] = show(n)
	})
}

func (p *process) NotifyLeave(n *memberlist.Node) {
	p.h.locked(func() {
		q := p.identify("NotifyLeave", n)
		p.h.require(p.listed[n.Name] == show(n), "NotifyLeave repeats what was shown last", p, show(n), p.listed[n.Name])
		hasStoppedOrRestarted := !p.stopped.IsZero() || !q.stopped.IsZero() || time.Since(q.started) < settleTime
		p.h.require(hasStoppedOrRestarted || time.Now().Before(p.h.calmFrom), "NotifyLeave has a cause", p, show(n))
		delete(p.listed, n.Name)
		delete(p.approved, show(n))
		p.leaves++
	})
}

func (p *process) NotifyAlive(n *memberlist.Node) error {
	if string(n.Meta) == filtered && n.Name != p.name {
		return errors.New(filtered)
	}
	p.h.locked(func() {
		p.identify("NotifyAlive", n)
		p.approved[show(n)] = true
	})
	return nil
}

func (p *process) NotifyMerge(nodes []*memberlist.Node) (err error) {
	p.h.locked(func() {
		p.h.require(p.h.joins > 0, onlyJoinJoins, p, nodes)
		seen := map[string]bool{}
		for _, n := range nodes {
			p.identify("NotifyMerge", n)
			p.h.require(!seen[n.Name], "NotifyMerge shows each name once", p, nodes)
			seen[n.Name] = true
			if string(n.Meta) == vetoed {
				err = errors.New(vetoed)
			}
		}
	})
	return err
}

func (p *process) NotifyConflict(existing, other *memberlist.Node) {
	p.h.locked(func() {
		p.identify("NotifyConflict", existing)
		p.identify("NotifyConflict", other)
		isConflict := existing.Name == other.Name && existing.Address() != other.Address()
		p.h.require(isConflict, "NotifyConflict shows one name at two addresses", p, show(existing), show(other))
	})
}

func (p *process) AckPayload() []byte { return []byte(p.name) }

func (p *process) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	p.h.locked(func() {
		p.identify("NotifyPingComplete", n)
		p.h.require(string(payload) == n.Name, "NotifyPingComplete has the member's payload", p, n, payload)
		p.h.require(2*minLatency <= rtt && rtt < 4*minLatency+2*time.Millisecond, "NotifyPingComplete has one round trip", p, n, rtt)
		p.pings[n.Name]++
	})
}

func (p *process) NodeMeta(int) []byte { return []byte(p.meta) }

// NotifyMsg passes a broadcast on when it first arrives, as serf does.
func (p *process) NotifyMsg(message []byte) {
	text := string(message)
	p.h.locked(func() {
		receiver, wasSent := p.h.sent[text]
		p.h.require(wasSent && (receiver == "" || receiver == p.name), "NotifyMsg gets only what was sent to the node", p, text)
		p.received[text]++
		if receiver == "" && p.received[text] == 1 {
			p.queue.QueueBroadcast(broadcast(text))
		}
	})
}

type broadcast string

func (b broadcast) Message() []byte                     { return []byte(b) }
func (broadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (broadcast) Finished()                             {}

func (p *process) GetBroadcasts(overhead, limit int) [][]byte {
	return p.queue.GetBroadcasts(overhead, limit)
}

func (p *process) LocalState(join bool) []byte { return fmt.Append(nil, p.name, " ", join) }

func (p *process) MergeRemoteState(state []byte, join bool) {
	sender, sentJoin, _ := strings.Cut(string(state), " ")
	p.h.locked(func() {
		p.h.require(sentJoin == fmt.Sprint(join), "both sides agree on whether a state is for a join", p, string(state))
		p.states[sender]++
	})
}

// checkName checks a destination for a transport that routes by name, as Consul's gateways do.
func (p *process) checkName(to address, law string) {
	p.h.locked(func() {
		isKnown := slices.ContainsFunc(p.h.all, func(q *process) bool { return q.name == to.Name && q.addr == to.Addr })
		p.h.require(isKnown, law, p, to)
	})
}
