package probe

import "time"

// health is the local health score (Lifeguard §IV-A). It grows when our probes fail in ways that a
// healthy member would not see.
type health struct {
	score int
	off   bool
}

// worst is S, the limit of the score.
const worst = 7

func (h *health) worsen(n int) {
	if !h.off {
		h.score = min(h.score+n, worst)
	}
}
func (h *health) improve() { h.score = max(h.score-1, 0) }

// stretch makes a timeout longer by the score.
func (h *health) stretch(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// roundTrip estimates when an ack is overdue, as TCP does (RFC 6298).
type roundTrip struct{ smoothed, variation time.Duration }

func (r *roundTrip) sample(rtt time.Duration) {
	if r.smoothed == 0 {
		r.smoothed, r.variation = rtt, rtt/2
		return
	}
	r.variation += ((r.smoothed - rtt).Abs() - r.variation) / 4
	r.smoothed += (rtt - r.smoothed) / 8
}

// overdue is how long we wait for an ack before we ask again: at least a fifth of the timeout, so that a short pause does
// not double the traffic, and a third of it for a member that was never measured.
func (r roundTrip) overdue(timeout time.Duration) time.Duration {
	if r.smoothed == 0 {
		return (timeout + 2) / 3
	}
	return max(r.smoothed+4*r.variation, timeout/5)
}

// A timedPing is the first ping of a turn. It is kept when its probe has ended, since a late ack says most about the network. Only
// one is timed at a time, as in TCP.
type timedPing struct {
	name string // empty: there is none
	seq  uint32
	sent time.Duration
}

// patience is how long each stage of a probe lasts at least: three of the round trips that are usual lately, with any member. Where all
// answers are late, more questions would only delay them further.
func (p *Prober) patience() time.Duration { return 3 * p.usual }

// timePing begins to time a probe, unless the ack of another one may still come.
func (p *Prober) timePing(now time.Duration, q *probe) {
	if q.why == Turn && !p.isPlain(q) && (p.timed.name == "" || now-p.timed.sent > 4*p.cfg.ProbeTimeout) {
		p.timed = timedPing{q.member.Name, q.seq, now}
	}
}

// timeAck notes the round trip if an ack answers the timed ping, and reports whether it does. No answer counts as later than
// ProbeTimeout, so that one member that stood still changes little.
func (p *Prober) timeAck(now time.Duration, from Peer, ack Message) bool {
	if from.Name == "" || from.Name != p.timed.name || ack.Seq != p.timed.seq {
		return false
	}
	took := now - p.timed.sent
	p.timed = timedPing{}
	p.usual += (min(took, p.cfg.ProbeTimeout) - p.usual) / 8
	if took <= max(p.cfg.ProbeTimeout, p.patience()) {
		p.noteRoundTrip(from.Name, took)
	}
	return true
}

func (p *Prober) noteRoundTrip(name string, took time.Duration) {
	rtt := p.rtt[name]
	rtt.sample(took)
	p.rtt[name] = rtt
}
