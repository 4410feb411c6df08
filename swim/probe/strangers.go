package probe

import (
	"math/bits"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Strangers are members that we have heard of, and that have never answered us where they are said to live. Nobody is listed before
// that. So each is asked, and tells us of itself with its answer, as we do with our question:
//
//	a ── ping, "a lives here" ──▶ b     b has not heard of a
//	a ◀── ack, and a ping ─────── b
//	a ── ack ───────────────────▶ b     both list each other
//
// Where many start together, they wait here for their turn.
type strangers struct {
	line   line
	booked time.Duration // until when packets to those that have started when we did have taken the time
	next   time.Duration // nobody is asked before
}

const (
	maxMeets = 256 // strangers that are asked at a time

	// Strangers that have started when we did get 150 packets from us at once, and then one per packetTime. So where 1,000 start
	// together, nobody sends more than 500 packets in a second, and all know each other in five.
	packetTime = 3400 * time.Microsecond
	ahead      = 150 * packetTime
	pause      = 30 * packetTime // until we look at the line again
)

// wait puts a stranger in line.
func (s *strangers) wait(m member.Claim, why Reason) {
	switch q := s.line.find(m.Name, m.Addr); {
	case q == nil:
		s.line.add(&stranger{m, why})
	case m.Stamp.Life.Compare(q.member.Stamp.Life) >= 0:
		q.member = m
	}
}

// isMet reports whether a stranger has answered since it was put in line.
func (s *stranger) isMet(view member.View) bool {
	m := view.Get(s.member.Name)
	return m.State == member.Alive && m.Addr == s.member.Addr && m.Stamp.Life == s.member.Stamp.Life
}

// book takes the time for some packets.
func (s *strangers) book(now time.Duration, packets time.Duration) {
	s.booked = max(s.booked, now) + packets*packetTime
}

// Meet asks the strangers whose turn has come: the next ones on the ring. So two members seldom ask each other at once, and each is
// asked by as many.
func (p *Prober) Meet(now time.Duration, view member.View) *Outcome {
	out, s := p.begin(), &p.strangers
	for s.line.len > 0 && p.meets < maxMeets && now >= s.next {
		self := view.Self()
		q := s.line.after(self.Place)
		switch near := q.member.Stamp.Life.Near(self.Stamp.Life); {
		case q.isMet(view):
			s.line.drop(q)
			continue
		case near && s.booked >= now+ahead:
			offset, _ := bits.Mul64(self.Place, uint64(pause)) // so that those who have started together do not all send at once
			s.next = now + pause - (now+time.Duration(offset))%pause
			return out
		case near && q.why == Join:
			s.book(now, 1) // a ping: who has joined through us knows us
		case near:
			s.book(now, 2) // a ping, and the answer to its own
		}
		s.line.drop(q)
		p.ask(now, q.member, q.why)
	}
	return out
}

// askBack asks a stranger that has just asked us. The question goes with our answer if the stranger greets: releases that do not
// would not read it.
func (p *Prober) askBack(now time.Duration, from Peer, ack *Message, greets bool) {
	q := p.strangers.line.find(from.Name, from.Addr)
	if q == nil {
		return
	}
	if ack.Life = q.member.Stamp.Life; !greets {
		return
	}
	p.strangers.line.drop(q)
	p.strangers.book(now, 1)
	sent := len(p.out.Sends)
	if p.ask(now, q.member, q.why); len(p.out.Sends) > sent {
		ack.Ask = p.out.Sends[sent].Msg.Seq
		p.out.Sends = p.out.Sends[:sent]
	}
}

// nextStranger is when to ask the next one.
func (p *Prober) nextStranger() time.Duration {
	if p.strangers.line.len == 0 || p.meets >= maxMeets {
		return member.Never
	}
	return p.strangers.next
}

// maxJoining is how many of those who join hear of each other. Some may be invented.
const maxJoining = 1024

// Joining lists the strangers that have come to us to join, and have not answered yet.
func (p *Prober) Joining() (claims []member.Claim) {
	for _, q := range p.probes {
		if q.why == Join {
			claims = append(claims, q.member)
		}
	}
	for q := range p.strangers.line.all {
		if q.why == Join {
			claims = append(claims, q.member)
		}
	}
	return claims[:min(len(claims), maxJoining)]
}
