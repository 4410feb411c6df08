package probe

import (
	"bytes"
	"math/bits"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Receive takes a message from somebody.
func (p *Prober) Receive(now time.Duration, from Peer, msg Message, view member.View) *Outcome {
	out := p.begin()
	switch msg.Kind {
	case Ping:
		if view.Answers(from.Name, msg.Name, msg.Life) {
			ack := Message{Kind: Ack, Seq: msg.Seq, Name: view.Self().Name}
			if msg.Life != (member.Life{}) { // somebody meets us
				ack.OtherAddrs, ack.Greets = view.OtherAddrs(), true
				p.askBack(now, from, &ack, msg.Greets)
			}
			out.send(from, ack)
		}
	case PingReq:
		p.relay(now, from, msg, view)
	case Ack:
		p.settleAck(now, from, msg, view)
	case Nack:
		for _, q := range slices.Clone(p.probes) {
			if q.seq == msg.Seq && q.nacks < q.relays {
				out.Answered, p.heard = true, max(p.heard, q.start)
				q.nacks++
				if msg.Refused {
					q.refusals++
				}
				if 2*q.nacks >= q.relays && q.seeksWay(view) {
					q.next = now // the others may be behind the same broken network
				}
				p.endEarly(now, q)
			}
		}
	}
	return out
}

// Acked says that the ping of a Dial was answered.
func (p *Prober) Acked(now time.Duration, seq uint32) *Outcome {
	out := p.begin()
	p.settleAck(now, Peer{}, Message{Seq: seq}, member.View{})
	return out
}

// Refused says that the host of a Dial has answered, and nothing listens there.
func (p *Prober) Refused(now time.Duration, seq uint32) *Outcome {
	out := p.begin()
	for _, q := range slices.Clone(p.probes) {
		if i := slices.IndexFunc(q.otherPings, func(o Dial) bool { return o.Seq == seq }); i >= 0 {
			q.otherPings = slices.Delete(q.otherPings, i, i+1)
			p.endEarly(now, q)
		}
		if q.seq == seq {
			q.refused = true
			if !q.indirect {
				q.next = now // ask others at once
			}
			p.endEarly(now, q)
		}
	}
	for _, r := range p.relays {
		if r.seq == seq {
			r.refused, r.next = true, now
		}
	}
	return out
}

// WasRefused reports whether a member has refused the stream of a probe that is still open, ours or one that we relay.
func (p *Prober) WasRefused(m member.Member) bool {
	return slices.ContainsFunc(p.probes, func(q *probe) bool {
		return q.refused && q.member.Name == m.Name && q.member.Addr == m.Addr && q.member.Stamp == m.Stamp
	}) || slices.ContainsFunc(p.relays, func(r *relay) bool { return r.refused && r.question.Name == m.Name && r.stamp == m.Stamp })
}

// endEarly ends a probe early when there is nobody left to wait for: the member has refused
// our connection and those of all relays, at all of its addresses. If it has closed its idle connection, one relay is enough.
func (p *Prober) endEarly(now time.Duration, q *probe) {
	enough := q.refusals == q.relays || q.why == StreamEnded && q.refusals > 0
	if q.indirect && q.refused && enough && len(q.otherPings) == 0 {
		p.fail(now, q)
	}
}

// Pinged notes that a member has pinged us. It lives, or did so a moment ago, and so it has the usual time to answer.
func (p *Prober) Pinged(name string) {
	for _, q := range p.probes {
		if q.why == StreamEnded && q.member.Name == name {
			q.why = Doubt
		}
	}
}

// settleAck takes an ack, for a probe of ours or for one that we relay.
func (p *Prober) settleAck(now time.Duration, from Peer, ack Message, view member.View) {
	timed := p.timeAck(now, from, ack)
	for _, q := range p.probes {
		if i := slices.IndexFunc(q.otherPings, func(o Dial) bool { return o.Seq == ack.Seq }); i >= 0 {
			p.answeredElsewhere(now, q, q.otherPings[i].To.Addr)
			return
		}
		if ack.Seq != q.seq && ack.Seq != q.lastSeq() {
			continue
		}
		p.out.Answered = true
		if ack.Kind == Ack {
			p.heard = max(p.heard, q.start)
		}
		if from.Name != "" && from.Name != q.member.Name {
			p.helper = from.Name
			if p.takeVouch(now, q, ack.OtherAddrs, view) {
				return
			}
		}
		v := Verdict{Alive: true, OtherAddrs: ack.OtherAddrs}
		if ack.Kind == Ack && q.asked == 1 && !q.indirect {
			v.Took, v.Payload = now-q.start, bytes.Clone(ack.Payload)
			p.acks, p.took = p.acks+1, p.took+v.Took
			p.ackTimes[min(bits.Len64(uint64(max(v.Took-1, 0)/(125*time.Microsecond))), len(p.ackTimes)-1)]++
			if q.why.asksOthers() && !timed {
				p.noteRoundTrip(q.member.Name, v.Took)
			}
		}
		p.health.improve()
		p.end(now, q, v)
		return
	}
	p.settleRelay(ack.Seq)
}

// Refuted notes that we had to refute, which is a sign that we are slow.
func (p *Prober) Refuted() { p.health.worsen(1) }

// Forget drops what was measured of a member that is gone.
func (p *Prober) Forget(name string) {
	delete(p.rtt, name)
	if p.timed.name == name {
		p.timed = timedPing{}
	}
}
