package probe

import (
	"bytes"
	"math/bits"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: adaptive timeouts. Measured round trips decide when an ack is overdue, so retries come early on a fast network. Where all
// responses are slow, a probe takes longer instead of adding packets to a network that is already congested.
type timing struct {
	// byHash holds the round-trip estimate of each member. The key is the hash of the name, which takes half the memory.
	byHash map[uint64]roundTrip

	// typical is the smoothed round-trip time over all members. Scheduled probes feed it, and so do series of admissions (window.go).
	typical time.Duration

	timed timedPing

	// overdue holds the latest round trip of each member whose ack came too late to be sampled. Such a member may only have paused, so the
	// value does not affect retries. It may also be far away, so the value does count when the member is a relay.
	overdue map[uint64]time.Duration

	admissions    int // the admissions in the current series (window.go)
	lastAdmission time.Duration

	acks      int           // the number of first pings that were acked
	total     time.Duration // the sum of their round-trip times
	histogram [18]uint64
}

// A timedPing is the first ping of a scheduled probe. It outlasts the probe, because a late ack says most about the network.
type timedPing struct {
	name string // empty: no ping is being timed
	seq  uint32
	sent time.Duration
}

// roundTrip is TCP's estimator (RFC 6298), in nanoseconds.
type roundTrip struct{ smoothed, variation float32 }

func (t *timing) sample(name string, took time.Duration) {
	key := member.Hash(name)
	rtt := float32(max(took, time.Nanosecond)) // a coarse clock, as on Windows, can measure zero, which stands for no measurement
	r := t.byHash[key]
	if r.smoothed == 0 {
		r = roundTrip{rtt, rtt / 2}
	} else {
		r.variation += (max(r.smoothed-rtt, rtt-r.smoothed) - r.variation) / 4
		r.smoothed += (rtt - r.smoothed) / 8
	}
	t.byHash[key] = r
	delete(t.overdue, key)
}

// shortestStage returns the minimum duration of each stage of a probe: three typical round trips.
func (t *timing) shortestStage() time.Duration { return 3 * t.typical }

// waitForRelays prolongs the indirect stage to three round trips of the most distant relay: its own, an equal one to the target, and a
// margin. The limit is the protocol period, which the paper always waits for (SWIM §3.1).
func (p *Prober) waitForRelays(now time.Duration, q *probe, relays []member.Member) {
	for _, relay := range relays {
		roundTrip := max(p.RoundTrip(relay.Name), p.timing.overdue[member.Hash(relay.Name)])
		q.next = max(q.next, now+min(3*roundTrip, p.cfg.ProbeInterval))
	}
}

// ackOverdueAt returns when the ack of a ping that is sent now is overdue. That is after a third of the timeout for an unmeasured
// member, and otherwise after at least a fifth, so that a short pause does not double the traffic.
func (p *Prober) ackOverdueAt(now time.Duration, q *probe) time.Duration {
	timeout := q.deadline - q.start
	wait := (timeout + 2) / 3
	if r := p.timing.byHash[member.Hash(q.target.Name)]; r.smoothed != 0 {
		wait = max(time.Duration(r.smoothed+4*r.variation), timeout/5)
	}
	if q.why.affectsMembership() {
		return max(min(q.deadline, now+wait), now+p.timing.shortestStage())
	}
	return min(q.deadline, now+wait)
}

// startTiming starts to time a scheduled probe, unless the ack of the previous timed ping may still arrive.
func (p *Prober) startTiming(now time.Duration, q *probe) {
	t := &p.timing
	if t.timed.name == "" || now-t.timed.sent > 4*p.cfg.ProbeTimeout {
		t.timed = timedPing{q.target.Name, q.seq, now}
	}
}

// maybeEndTiming reports whether an ack answers the timed ping, and if so records its round trip. An ack that a relay has forwarded does
// not count.
func (p *Prober) maybeEndTiming(now time.Duration, from Peer, seq uint32) bool {
	t := &p.timing
	if from.Name == "" || from.Name != t.timed.name || seq != t.timed.seq {
		return false
	}
	took := now - t.timed.sent
	t.timed = timedPing{}
	t.typical += (min(took, p.cfg.ProbeTimeout) - t.typical) / 8 // capped, so that one paused member changes little
	if took <= max(p.cfg.ProbeTimeout, t.shortestStage()) {
		t.sample(from.Name, took)
	} else {
		t.overdue[member.Hash(from.Name)] = took
	}
	return true
}

// measureAck adds the round trip of a probe to v and to the statistics. Only a UDP ack to a single ping counts, since any other includes
// a timeout or a handshake. timed says that maybeEndTiming has taken the sample already.
func (p *Prober) measureAck(now time.Duration, q *probe, from Peer, ack *Message, timed bool, v *Verdict) {
	sentOnePing := q.stage == direct && q.retry.count == 0
	answersFirstPing := from.Name == q.target.Name && ack.Seq == q.seq
	if answersFirstPing && !sentOnePing && !timed && q.why.affectsMembership() {
		p.timing.overdue[member.Hash(from.Name)] = now - q.start
	}
	if ack.Kind != Ack || !sentOnePing || q.refusal.afterFIN {
		return
	}
	v.Took = now - q.start
	v.Payload = bytes.Clone(ack.Payload) // the caller reuses the packet's memory
	t := &p.timing
	t.acks++
	t.total += v.Took
	t.histogram[Bucket(v.Took)]++
	if q.why.affectsMembership() && !timed {
		t.sample(q.target.Name, v.Took)
	}
}

// Forget drops the measurements of a member.
func (p *Prober) Forget(name string) {
	delete(p.timing.byHash, member.Hash(name))
	delete(p.timing.overdue, member.Hash(name))
	if p.timing.timed.name == name {
		p.timing.timed = timedPing{}
	}
}

// RoundTrip returns the smoothed round-trip time to a member, or zero if it has never been measured.
func (p *Prober) RoundTrip(name string) time.Duration {
	return time.Duration(p.timing.byHash[member.Hash(name)].smoothed)
}

// Answers returns how many first pings were acked, and the sum of their round-trip times.
func (p *Prober) Answers() (count int, took time.Duration) { return p.timing.acks, p.timing.total }

// Bucket returns the index of a duration in a histogram of AnswerTimes: the first i for which it is at most 125 µs × 2^i, or else the last.
func Bucket(d time.Duration) int {
	return min(bits.Len64(uint64(max(d-1, 0)/(125*time.Microsecond))), 17)
}

// AnswerTimes returns a histogram of those times: see swim.Stats.
func (p *Prober) AnswerTimes() [18]uint64 { return p.timing.histogram }
