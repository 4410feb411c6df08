package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: successors. A process that restarts before its crash is detected acks the pings for its predecessor, so no probe fails. If it
// has no seeds, it cannot announce itself either. Its fingerprint differs, but so does every other while metadata keeps changing.
//
// So an ack to an unlisted prober identifies its sender's instance. A prober that lists another instance starts a push-pull with it, which
// either admits the new process or shows that it belongs to another cluster (foreign.go). That costs at most one connection per probe.
type successor struct {
	predecessor member.Claim  // the member for which another process has responded; without a name if there is none
	dialAt      time.Duration // when to start the push-pull
}

const (
	// instanceTag is the upper half of a fingerprint that identifies an instance instead of a list. It spells "inst".
	instanceTag = 0x696e7374

	// successorDelay is the time that a new process gets to join through its own seeds, which may lead to another cluster.
	successorDelay = 400 * time.Millisecond
)

// instancePrint returns what a process sends to an unlisted prober in place of its fingerprint, since their lists differ in any case.
// The ack thus gets no larger. The value has the half of the hash that InstanceHash omits, so it does not help to address gossip to the
// process.
func instancePrint(process *member.Claim) uint64 {
	life := process.Stamp.Life
	return instanceTag<<32 | member.Hash(process.Name, life.Generation, life.Boot)>>32
}

// checkResponder looks for a successor in the ack to an outstanding ping.
func (c *Core) checkResponder(now time.Duration, ack *Packet) {
	if ack.Print>>32 != instanceTag {
		return
	}
	if m := c.view.Get(ack.From); ack.Print != instancePrint(&m.Claim) {
		c.noteSuccessor(now, ack.From)
		ack.Print = 0 // a comparison would lead to a second push-pull
	}
}

// noteSuccessor schedules a push-pull with the process that has acked in a member's place. If one is scheduled already, a later probe finds
// this process again.
func (c *Core) noteSuccessor(now time.Duration, name string) {
	m := c.view.Get(name)
	if m.State.Live() && name != c.cfg.Self.Name && c.successor.next() == member.Never {
		c.successor = successor{predecessor: m.Claim, dialAt: now + successorDelay}
	}
}

// next returns when dialSuccessor is due.
func (s *successor) next() time.Duration {
	if s.predecessor.Name == "" {
		return member.Never
	}
	return s.dialAt
}

// dialSuccessor starts the scheduled push-pull, unless the new process has joined in the meantime.
func (c *Core) dialSuccessor() {
	predecessor := c.successor.predecessor
	c.successor = successor{}
	if c.knows(&predecessor) {
		c.dial(c.verifiedPushPull(predecessor.Addr))
	}
}
