package probe

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// oneRelayAbove is the cluster size above which a member asks only one relay about a closed idle connection. All ten neighbors of a
// crashed process ask at once, and every relay dials its host. In a small cluster a single relay has too often crashed as well.
const oneRelayAbove = 32

// askOthers begins the last stage. Perhaps only our path to the member is broken. The others are pinged
// as well: if several members die at once, that finds them soon, and if nobody answers, we are cut off
// ourselves. Only one is asked about a member that was never at this address, since an attacker may
// have invented it to make us send packets.
//
// If others say that a suspect has refuted, somebody can reach it. Then twice as many are asked each time, until
// one brings an answer.
func (p *Prober) askOthers(now time.Duration, q *probe, view member.View) {
	q.indirect = true
	p.dial(q)
	p.askElsewhere(q, view.Elsewhere(q.member))
	q.helpers = max(2*q.helpers, p.cfg.IndirectProbes)
	stranger := view.Get(q.member.Name).Addr != q.member.Addr
	if stranger || q.why == StreamEnded && view.Live() > oneRelayAbove {
		q.helpers = min(q.helpers, 1)
	}
	if q.why.IsStranger() && p.meets > fewMeets { // when many come at once, all know the same few members, who would have to ask for all
		q.helpers = 0
	}
	wait := max(q.timeout-now, (q.timeout-q.start)*2/5, p.patience())
	if p.isPlain(q) {
		wait = q.timeout - now
	}
	q.next = now + wait
	relays := p.pickRelays(q, view)
	q.allAsked = stranger || len(relays) < q.helpers
	for _, relay := range relays {
		q.relays++
		p.out.send(Peer{relay.Name, relay.Addr},
			Message{Kind: PingReq, Seq: q.seq, Name: q.member.Name, Life: q.life, Addr: q.member.Says(), Wait: wait})
		if (q.why == Turn || q.why == Doubt || q.why == StreamEnded) && !p.isPlain(q) {
			p.ask(now, relay.Claim, Beside)
		}
	}
	p.endEarly(now, q) // there may be nobody to ask
}

// seeksWay reports whether there are others to ask for a way to a suspect that has refuted.
func (q *probe) seeksWay(view member.View) bool {
	return q.why.IsStranger() && !q.vouched && !q.allAsked && view.Get(q.member.Name).State == member.Suspect
}

// pickRelays chooses the last one that has helped: if there is only one way around a broken network, all our questions
// have to take it. The others are random.
func (p *Prober) pickRelays(q *probe, view member.View) (relays []member.Member) {
	if p.isPlain(q) {
		return view.Pick(p.rng, q.helpers, func(m member.Member) bool { return m.State == member.Alive && m.Name != q.member.Name })
	}
	for _, suits := range []func(m member.Member) bool{
		func(m member.Member) bool { return m.Name == p.helper },
		func(m member.Member) bool { return m.Name != p.helper },
	} {
		relays = append(relays, view.Pick(p.rng, q.helpers-len(relays), func(m member.Member) bool {
			return m.State == member.Alive && m.Name != q.member.Name && suits(m)
		})...)
	}
	return relays
}

// A relay is a ping that we send for somebody else.
type relay struct {
	seq        uint32 // of our ping
	asker      Peer
	question   Message
	stamp      member.Stamp     // of the member, when we were asked
	next       time.Duration    // when to nack, and then when to forget it
	otherAddrs []netip.AddrPort // where the member may be, too
	refused    bool
	nacked     bool
}

// maxRelays limits the pings for others that are open at a time.
const maxRelays = 1024

// relay pings only members, at the addresses that we know, so that nobody can use us to reach other
// hosts. It does not wait for longer than our own ProbeTimeout, however long the asker listens: a late
// answer says little about the member, and nobody can use up all relays for long.
func (p *Prober) relay(now time.Duration, from Peer, msg Message, view member.View) {
	m := view.Get(msg.Name)
	if m.Says() != msg.Addr || m.State == member.Left || len(p.relays) >= maxRelays { // a member that has left may be invented
		p.nack(from, msg, false)
		return
	}
	wait := min(cmp.Or(msg.Wait, p.cfg.ProbeTimeout*2/5), p.cfg.ProbeTimeout) // memberlist's wire does not tell it
	r := &relay{seq: p.rng.Uint32(), asker: from, question: msg, stamp: m.Stamp, next: now + wait*4/5}
	r.otherAddrs = slices.DeleteFunc(view.Addrs(m), func(at netip.AddrPort) bool { return at == msg.Addr })
	p.relays = append(p.relays, r)
	p.out.ping(Dial{Peer{m.Name, m.Addr}, msg.Life, r.seq}, p.cfg.DialSoon)
}

// continueRelay nacks while the asker still listens (Lifeguard §IV-A). An ack that comes
// later is passed on all the same, until the relay is over.
func (p *Prober) continueRelay(now time.Duration, r *relay) (over bool) {
	if !r.nacked {
		p.nack(r.asker, r.question, r.refused)
		r.nacked, r.next = true, now+p.cfg.ProbeTimeout
		return false
	}
	return true
}

// nack says that we have no answer, if the asker knows what that means.
func (p *Prober) nack(to Peer, question Message, refused bool) {
	if !question.NoNack && !p.health.off {
		p.out.send(to, Message{Kind: Nack, Seq: question.Seq, Refused: refused})
	}
}

func (p *Prober) settleRelay(seq uint32) {
	i := slices.IndexFunc(p.relays, func(r *relay) bool { return r.seq == seq })
	if i >= 0 {
		r := p.relays[i]
		p.relays = slices.Delete(p.relays, i, i+1)
		p.out.Answered = true
		p.out.send(r.asker, Message{Kind: Ack, Seq: r.question.Seq, OtherAddrs: r.otherAddrs})
	}
}
