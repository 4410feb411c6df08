package probe

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Config holds the settings of a prober.
type Config struct {
	Rules          member.Rules
	ProbeInterval  time.Duration // the protocol period
	ProbeTimeout   time.Duration // how long a member may take to answer
	IndirectProbes int           // k: how many others are asked to ping as well
	DialSoon       bool          // as for strangers, a stream is tried after the first ping, and not after the last; relays try one, too
	TellAll        bool          // the program wants to know all round trips, with what acks carry
}

const (
	retries  = 2  // pings after the first
	fewMeets = 16 // while more strangers are asked, nobody is asked to help
)

// A Prober asks one member per protocol period whether it is there.
type Prober struct {
	cfg       Config
	rng       *rand.Rand
	health    health
	rtt       map[string]roundTrip
	usual     time.Duration // the smoothed round trip of our turns, with any member
	timed     timedPing
	heard     time.Duration // when the latest probe began that got an ack or a nack over UDP
	helper    string        // the last relay that has brought an answer
	probes    []*probe
	relays    []*relay
	meets     int // how many of the probes are of strangers
	strangers strangers
	out       Outcome
	ackTimes  [18]uint64
	acks      int           // answers to our first ping
	took      time.Duration // all their round trips together

	roundRobin   roundRobin
	settled, new turns // of members that have been here for a while, and of others
}

// New makes a prober.
func New(cfg Config, rng *rand.Rand) *Prober {
	p := &Prober{cfg: cfg, rng: rng, rtt: map[string]roundTrip{}, new: turns{newcomers: true}}
	p.roundRobin.due, p.health.off = member.Never, cfg.Rules == member.PlainSWIM
	if cfg.Rules != member.Nekton && cfg.ProbeInterval > 0 {
		p.settled.due, p.new.due, p.roundRobin.due = member.Never, member.Never, time.Duration(rng.Int64N(int64(cfg.ProbeInterval)))
	}
	return p
}

// A probe asks three times, and then others. An ack ends it at any time:
//
//	0     overdue   overdue    overdue              ProbeTimeout
//	├─ ask ──┼─ again ─┼─ again ──┼─ ask others, and a stream ─┤ verdict
type probe struct {
	seq      uint32
	member   member.Claim
	life     member.Life // the life that is to answer; zero: any
	start    time.Duration
	timeout  time.Duration // the verdict does not come before
	next     time.Duration // when to go on without an ack
	asked    int           // direct pings
	why      Reason
	dialed   bool
	refused  bool // the member refused our connection
	indirect bool // the last stage has begun
	helpers  int  // how many others to ask at a time
	allAsked bool // there are no further ones
	relays   int  // others that were asked, together
	nacks    int
	refusals int // nacks of relays that were refused, too

	elsewhere  []netip.AddrPort // where it was asked, too: see elsewhere.go
	otherPings []Dial           // our pings there that may still be answered
	found      netip.AddrPort   // the one of them that has answered
	vouched    bool             // others have had an answer
}

// lastSeq is the number of the latest direct ping. Repeated pings have another one than the first, so that an ack shows whether
// the first was late or lost.
func (q *probe) lastSeq() uint32 {
	if q.asked > 1 {
		return q.seq + 1
	}
	return q.seq
}

// Health is the local health score: 0 is healthy.
func (p *Prober) Health() int { return p.health.score }

// LastHeard is when the latest probe began that got an ack or a nack over UDP.
func (p *Prober) LastHeard() time.Duration { return p.heard }

// Meeting reports whether there are strangers who have not answered yet.
func (p *Prober) Meeting() bool { return p.meets+p.strangers.line.len > 0 }

// Answers is how many members have answered our first ping, and how long that took together.
func (p *Prober) Answers() (count int, took time.Duration) { return p.acks, p.took }

// AnswerTimes returns a histogram of the round trips in Answers: see swim.Stats.
func (p *Prober) AnswerTimes() [18]uint64 { return p.ackTimes }

// RoundTrip is how long a member takes to answer; 0: it was never measured.
func (p *Prober) RoundTrip(name string) time.Duration { return p.rtt[name].smoothed }

// Next is when Tick has something to do.
func (p *Prober) Next() time.Duration {
	next := min(p.roundRobin.due, p.settled.due, p.new.due, p.nextStranger())
	for _, q := range p.probes {
		next = min(next, q.next)
	}
	for _, r := range p.relays {
		next = min(next, r.next)
	}
	return next
}

// Tick does what is due. wall is the wall clock as a time since a moment that is the same for all
// members.
func (p *Prober) Tick(now, wall time.Duration, view member.View) *Outcome {
	out := p.begin()
	p.relays = slices.DeleteFunc(p.relays, func(r *relay) bool { return r.next <= now && p.continueRelay(now, r) })
	for _, q := range slices.Clone(p.probes) {
		if q.next <= now {
			p.continueProbe(now, q, view)
		}
	}
	if p.cfg.Rules == member.Nekton {
		p.takeTurns(now, wall, view)
	}
	p.probeRoundRobin(now, view)
	return out
}

// begin empties the outcome.
func (p *Prober) begin() *Outcome {
	p.out = Outcome{Sends: p.out.Sends[:0], Dials: p.out.Dials[:0], Verdicts: p.out.Verdicts[:0]}
	return &p.out
}

// Ask probes a member out of turn.
func (p *Prober) Ask(now time.Duration, m member.Member, why Reason) *Outcome {
	out := p.begin()
	switch {
	case why == Doubt && m.Refused: // others were refused, so we only try whether we are refused, too
		out.Dials = append(out.Dials, Dial{To: Peer{m.Name, m.Addr}, Seq: p.rng.Uint32()})
	case why.IsStranger() && len(m.Suspicion.Accusers) == 0: // others have no time to wait
		p.strangers.wait(m.Claim, why) // until Meet
	default:
		p.ask(now, m.Claim, why)
	}
	return out
}

// ask begins a probe, unless one is open that answers the same question.
func (p *Prober) ask(now time.Duration, m member.Claim, why Reason) {
	if _, measured := p.rtt[m.Name]; why == StreamEnded && !measured {
		why = Doubt // it has never answered our packets, so a network that ends streams leaves nothing that it could say
	}
	q := &probe{member: m, why: why}
	if why.IsStranger() {
		q.life = m.Stamp.Life
	}
	for i, o := range p.probes {
		same := o.why == why || o.why.isRegular() && why.isRegular() || o.why.IsStranger() && why.IsStranger()
		if o.member.Name == m.Name && o.member.Addr == m.Addr && o.member.Stamp.Life == m.Stamp.Life && o.life == q.life && same {
			if why == StreamEnded && o.why != StreamEnded { // only what follows the FIN counts, so the probe begins anew
				p.probes = slices.Delete(p.probes, i, i+1)
				break
			}
			o.member = m // we know more about it now
			return
		}
	}
	q.seq, q.start, q.timeout = p.rng.Uint32(), now, now+p.cfg.ProbeTimeout
	if why.asksOthers() {
		q.timeout = now + p.health.stretch(p.cfg.ProbeTimeout)
	}
	if why.IsStranger() {
		p.meets++
	}
	p.probes = append(p.probes, q)
	p.ping(now, q)
	p.timePing(now, q)
	if p.isPlain(q) {
		q.next, q.timeout = q.timeout, now+p.health.stretch(p.cfg.ProbeInterval)
	}
	if why == StreamEnded {
		p.askSoon(now, q)
	}
}

func (p *Prober) isPlain(q *probe) bool { return p.cfg.Rules != member.Nekton && q.why.isRegular() }

// soon is the part of its time after which a probe asks others if an idle stream has ended.
const soon = 50

// askSoon opens a stream at once: it tells whether the process still exists.
func (p *Prober) askSoon(now time.Duration, q *probe) {
	p.dial(q)
	q.asked, q.next = retries+1, now+(q.timeout-q.start)/soon // others are asked next
}

func (p *Prober) ping(now time.Duration, q *probe) {
	q.asked++
	if q.next = min(q.timeout, now+p.rtt[q.member.Name].overdue(q.timeout-q.start)); q.why == Lost {
		q.next = q.timeout // most of the dead stay dead, so one ping is enough
	}
	if q.why.asksOthers() {
		q.next = max(q.next, now+p.patience())
	}
	p.out.ping(Dial{Peer{q.member.Name, q.member.Addr}, q.life, q.lastSeq()}, false)
	p.out.Sends[len(p.out.Sends)-1].Msg.Greets = q.life != (member.Life{}) && q.why != Join
}

// continueProbe goes on with a probe whose ack is overdue.
func (p *Prober) continueProbe(now time.Duration, q *probe, view member.View) {
	if q.why == StreamEnded && !q.indirect && !q.refused {
		q.dialed = false // the system sends a lost segment again, but only after a second
	}
	if q.why.IsStranger() && !q.dialed && !q.refused && now < q.start+3*p.cfg.ProbeTimeout && p.dialsStranger() {
		q.next = now + p.cfg.ProbeTimeout/5
		return
	}
	if p.cfg.DialSoon || q.why.IsStranger() {
		p.dial(q)
	}
	if m := view.Get(q.member.Name); q.vouched && m.State == member.Dead && m.Since > q.start {
		q.vouched = false // what others have said is older than its death
	}
	switch {
	case q.indirect && q.seeksWay(view):
		p.askOthers(now, q, view)
	case p.isPlain(q) && now >= q.timeout:
		p.fail(now, q)
	case q.indirect || !q.why.asksOthers() && (q.refused || q.next >= q.timeout):
		p.fail(now, q)
	case q.asked <= retries && !p.isPlain(q) && !q.why.IsStranger() && now < q.timeout && !q.refused:
		p.ping(now, q)
	default:
		p.askOthers(now, q, view)
	}
}

// dialsStranger reports whether a stranger is being asked on a stream. The others wait: on a busy machine all answers are late, and
// many streams would delay them more.
func (p *Prober) dialsStranger() bool {
	return slices.ContainsFunc(p.probes, func(q *probe) bool { return q.dialed && q.why.IsStranger() })
}

// dial sends a ping on a stream, in case only datagrams are lost.
func (p *Prober) dial(q *probe) {
	if !q.dialed && !p.isPlain(q) {
		q.dialed = true
		p.out.Dials = append(p.out.Dials, Dial{Peer{q.member.Name, q.member.Addr}, q.life, q.seq})
	}
}

// fail ends a probe without an ack. Relays that nack prove that we can hear, so only missing nacks
// worsen our health.
func (p *Prober) fail(now time.Duration, q *probe) {
	if q.found.IsValid() {
		p.move(now, q)
		return
	}
	if q.vouched {
		p.health.improve()
		p.end(now, q, Verdict{Alive: true})
		return
	}
	if q.why.isRegular() && !q.refused { // a refusal shows that we can hear, and ends the probe before all nacks are in
		p.health.worsen(max(1, q.relays) - q.nacks)
	}
	p.end(now, q, Verdict{Refused: q.refused, Crashed: q.why == StreamEnded && q.refused && p.wouldHearPing(q)})
}

// wouldHearPing reports whether a ping from the member would have reached us during a probe. If no packet of ours was answered, our own
// proxy may be restarting too. Without a relay there is no way to check.
func (p *Prober) wouldHearPing(q *probe) bool { return p.heard >= q.start || q.relays == 0 }

// end takes a probe off the list, and gives its verdict.
func (p *Prober) end(now time.Duration, q *probe, v Verdict) {
	p.probes = slices.DeleteFunc(p.probes, func(o *probe) bool { return o == q })
	v.Member.Claim, v.Start, v.Why = q.member, q.start, q.why
	if !v.Alive || v.Moved || !v.Why.isRegular() || p.cfg.TellAll && v.Took > 0 {
		p.out.Verdicts = append(p.out.Verdicts, v)
	}
	if q.why.IsStranger() {
		p.meets--
	}
}

// Forgive gives all probes that were open more time, after a stall in which we could not listen.
func (p *Prober) Forgive(now, stall time.Duration) {
	p.timed = timedPing{}
	for _, q := range p.probes {
		if q.start+stall <= now {
			q.start, q.timeout, q.next = q.start+stall, q.timeout+stall, q.next+stall
		}
	}
}
