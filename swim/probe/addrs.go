package probe

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: multiple addresses, which member/addrs.go explains. This part pings the target's other addresses in the indirect stage. A
// target moves only if it no longer responds at its current address, so a third party cannot redirect its traffic.
type otherAddrs struct {
	tried   []netip.AddrPort
	pending []Dial         // the pings there that may still be acked
	found   netip.AddrPort // the address that has acked
	vouched bool           // a relay has forwarded an ack, and the probe continues only to find a direct path
}

// unadvertisedAddrs returns the addresses of a target that a relay passes on with the ack, since the prober may know only the other one.
func unadvertisedAddrs(target member.Member, view member.View) []netip.AddrPort {
	return slices.DeleteFunc(view.Addrs(target), func(at netip.AddrPort) bool { return at == target.Says() })
}

func (a *otherAddrs) index(seq uint32) int {
	return slices.IndexFunc(a.pending, func(d Dial) bool { return d.Seq == seq })
}

func (a *otherAddrs) drop(seq uint32) {
	a.pending = slices.DeleteFunc(a.pending, func(d Dial) bool { return d.Seq == seq })
}

// pingOtherAddrs pings the addresses that were not tried yet. They are unverified, so only the target's instance may respond there.
func (p *Prober) pingOtherAddrs(q *probe, view member.View, reported ...netip.AddrPort) {
	for _, addr := range view.Elsewhere(q.target, reported...) {
		if !q.why.affectsMembership() || slices.Contains(q.addrs.tried, addr) {
			continue
		}
		d := Dial{Peer{q.target.Name, addr}, q.target.Stamp.Life, p.rng.Uint32()}
		q.addrs.tried = append(q.addrs.tried, addr)
		q.addrs.pending = append(q.addrs.pending, d)
		p.out.send(d.To, Message{Kind: Ping, Seq: d.Seq, Name: d.To.Name, Life: d.Life})
		if !p.isProvenAddr(q) {
			p.out.Dials = append(p.out.Dials, d)
		}
	}
}

// isProvenAddr reports whether the target has acked before at the address of this probe.
func (p *Prober) isProvenAddr(q *probe) bool {
	return !q.why.IsStranger() && p.RoundTrip(q.target.Name) > 0
}

// locateByAck adds to v what an ack says about the target's address, and reports whether the ack ends the probe.
func (p *Prober) locateByAck(now time.Duration, q *probe, from Peer, ack *Message, view member.View, v *Verdict) (final bool) {
	proven := p.isProvenAddr(q)
	if i := q.addrs.index(ack.Seq); i >= 0 {
		q.addrs.found = q.addrs.pending[i].To.Addr
		if !proven { // otherwise the current address has until the deadline, or packet loss would make the member move back and forth
			*v, _ = p.resultAtOtherAddrs(q)
		}
		return !proven
	}
	v.OtherAddrs = ack.OtherAddrs
	if q.isRelayed(from) && !proven {
		p.pingOtherAddrs(q, view, ack.OtherAddrs...)
	}
	switch {
	case !q.isRelayed(from) || len(q.addrs.pending) == 0:
		return true
	case proven:
		p.Forget(q.target.Name) // the address is no longer proven, unless it responds next time
		return true
	}
	q.addrs.vouched = true
	q.next = now + (q.deadline-q.start)*2/5
	return false
}

// expireVouch disregards a relay's ack if the target has been declared dead since the probe started.
func (q *probe) expireVouch(view member.View) {
	if m := view.Get(q.target.Name); m.State == member.Dead && m.Since > q.start {
		q.addrs.vouched = false
	}
}

// resultAtOtherAddrs reports whether the target is alive although it has not acked at its current address, and moves it if it has
// acked at another one.
func (p *Prober) resultAtOtherAddrs(q *probe) (v Verdict, alive bool) {
	if !q.addrs.found.IsValid() {
		return Verdict{}, q.addrs.vouched
	}
	q.target = q.target.At(q.addrs.found)
	p.Forget(q.target.Name)
	return Verdict{Moved: true}, true
}
