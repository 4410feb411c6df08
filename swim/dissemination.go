package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Infection-style dissemination (SWIM §4.1). A member that learns something new queues it, and piggybacks it on the pings, ping-reqs and
// acks that it sends anyway, λ log n times in all (gossip/queue.go). Each receiver does the same, so the update reaches all members in
// O(log n) protocol periods.
//
// Unless GossipInterval is zero, the same queue also fills dedicated packets to GossipNodes members per interval (gossip/rounds.go).
// Under nekton's rules the first such round starts at once, and copies that arrive from other members count toward the limit, unless
// a suspicion timer depends on the update (gossip/duplicates.go).
//
// With the defaults of package nekton, an update is sent max(4 ⌈log10(n + 1)⌉, 6) times, and a round goes to 3 members every 200 ms.

// disseminate queues a member's entry if it has changed. The queue holds only the name, so packets always carry the latest state.
func (c *Core) disseminate(now time.Duration, change member.Change) {
	if !change.News {
		return
	}
	m := change.Member
	if c.isWithheld(m.Name) || c.isPartOfMassStart(change) {
		return
	}
	concernsSuspicion := m.State == member.Suspect || change.Was == member.Suspect
	mayBeRefutation := m.Name == c.cfg.Self.Name
	urgent := concernsSuspicion || mayBeRefutation // a suspicion timer is running
	c.updates.Add(m.Name, urgent)
	c.announceToSelected(change)
	c.expedite(now, change) // rounds.go: under nekton's rules, the next gossip round starts at once
}

// receiveUpdate applies a piggybacked update. If it is new, handleChanges queues it, and so this node infects others.
func (c *Core) receiveUpdate(now time.Duration, update *member.Claim) {
	known := c.view.Holds(update)
	if known {
		c.countDuplicate(update.Name)
	}
	if !known || update.State != member.Alive { // a known suspicion may come from a new accuser
		c.handleChanges(now, c.apply(now, update, member.Gossip))
	}
}

// send sends a message, or none if it is zero, with piggybacked updates.
func (c *Core) send(to probe.Peer, msg probe.Message) {
	p := c.newPacket(to, msg)
	peer := c.view.Get(to.Name)
	c.addLeaves(p, &peer)               // leave.go: a leaving node says so in every probe message
	listed := c.addressPacket(p, &peer) // admission.go: an unlisted peer gets no updates, so this node amplifies no forged packets
	if !listed {
		return
	}
	included := c.addAccusation(p, buddy(to, msg)) // Lifeguard §IV-C
	if peer.Addr != to.Addr || c.CutOff() {
		p.Room = 0 // the peer only claims to be that member, or this node's updates are not to be trusted
		return
	}
	deferred := c.maybeDeferUpdates(p) // rounds.go: probes leave the updates to a gossip round that is about to start
	if !deferred {
		c.piggyback(p, included)
	}
}

// piggyback fills a packet with queued updates, those sent least often first (SWIM §4.1). It already has the one about included.
func (c *Core) piggyback(p *Packet, included string) {
	reserved := 0
	if c.appGossip {
		reserved = c.cfg.Budget / 2
	}
	c.updates.Take(c.view.Live(), func(name string) bool {
		m := c.view.Get(name)
		isInPacket := name == included || hasUpdate(p, name)
		if m.State == member.Unknown || isInPacket {
			return true
		}
		fits := c.addUpdate(p, &m.Claim, reserved)
		if fits {
			c.addRefusals(p, &m, reserved)
		}
		return fits
	})
}
