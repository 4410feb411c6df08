package probe

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Config holds the settings of a [Prober].
type Config struct {
	Rules          member.Rules
	ProbeInterval  time.Duration // T′, the protocol period
	ProbeTimeout   time.Duration // how long to wait for a direct ack; under nekton's rules, for any ack
	IndirectProbes int           // k, the number of relays
	DialSoon       bool          // try TCP after the first missed ack instead of the last, and also as a relay (retry.go)
	TellAll        bool          // report every round trip, with the payload of its ack (reason.go)
}

// A Prober probes one member in each protocol period (SWIM §3.1).
type Prober struct {
	cfg        Config
	rng        *rand.Rand
	probes     []*probe // in progress
	relays     []*relay // pings in progress on behalf of other members
	roundRobin roundRobin
	health     health
	out        Outcome

	admission admission
	crashes   crashes
	detours   detours
	schedule  schedule
	searches  searches
	spread    spread
	timing    timing
}

// New returns a prober.
func New(cfg Config, rng *rand.Rand) *Prober {
	p := &Prober{cfg: cfg, rng: rng}
	p.health.enabled = cfg.Rules != member.PlainSWIM
	p.timing.byHash = map[uint64]roundTrip{}
	p.schedule.newcomers.hasNewcomers = true
	p.roundRobin.due = member.Never
	if cfg.Rules != member.Nekton && cfg.ProbeInterval > 0 {
		p.roundRobin.seed = rng.Uint64()
		p.roundRobin.due = time.Duration(rng.Int64N(int64(cfg.ProbeInterval))) // the members' periods are not aligned
	}
	return p
}

// A probe tests whether one member is alive (SWIM §3.1). An ack ends it at any time. Without one it fails, and package swim suspects
// the target:
//
//	          0                                ProbeTimeout                     ProbeInterval
//	papers    ├─ ping ─────────────────────────┼─ ping-req to k relays ─────────┤ failed
//
//	          0        0.1 s        0.2 s      0.3 s                            ProbeTimeout, 0.5 s
//	nekton    ├─ ping ─┼─ ping, TCP ┼─ ping ───┼─ ping-req to k relays ─────────┤ failed
//
// The times are the defaults of package nekton, with k = 3. The local health score stretches them all, and so do long round trips
// (roundtrip.go). Nekton also probes the relays: if none of them responds either, this node is isolated, and keeps the suspicion to
// itself (swim/isolation.go).
type probe struct {
	target   member.Claim
	life     member.Life // the only instance that may respond; zero: any
	why      Reason
	seq      uint32
	stage    stage
	start    time.Duration
	next     time.Duration // when the stage times out
	deadline time.Duration // when the probe fails
	relays   int           // ping-reqs sent
	nacks    int           // nacks received
	inWindow bool          // queued probes may be waiting for its ack (window.go)
	isSearch bool          // it follows a failed admission probe (search.go)

	addrs   otherAddrs
	detour  detour
	refusal refusal
	retry   retry
}

type stage uint8

const (
	direct   stage = iota // waiting for the target's ack
	indirect              // waiting for an ack through the relays too
)

func (q *probe) peer() Peer { return Peer{q.target.Name, q.target.Addr} }

func (q *probe) isRelayed(from Peer) bool { return from.Name != "" && from.Name != q.target.Name }

// Tick runs the timers that are due. wall is the wall clock, as the time since an epoch that all members share.
func (p *Prober) Tick(now, wall time.Duration, view member.View) *Outcome {
	out := p.out.reset()
	p.expireRelays(now)
	for _, q := range slices.Clone(p.probes) {
		if q.next <= now {
			p.timeOut(now, q, view)
		}
	}
	if p.cfg.Rules == member.Nekton {
		p.probeOnSchedule(now, wall, view)
		p.continueSearches(now, view)
	} else {
		p.probeRoundRobin(now, view)
	}
	return out
}

// Next returns when Tick has work to do.
func (p *Prober) Next() time.Duration {
	next := min(p.roundRobin.due, p.nextOnSchedule(), p.nextQueued(), p.searches.nextRound())
	for _, q := range p.probes {
		next = min(next, q.next)
	}
	for _, r := range p.relays {
		next = min(next, r.next)
	}
	return next
}

// startProbe pings a member (SWIM §3.1).
func (p *Prober) startProbe(now time.Duration, target member.Claim, why Reason) {
	q := p.open(now, target, why)
	if q != nil {
		p.ping(q, q.seq)
	}
}

// open creates a probe and sets its timers. It returns nil if an equivalent probe is in progress.
func (p *Prober) open(now time.Duration, target member.Claim, why Reason) *probe {
	merged := p.maybeMerge(target, why)
	if merged {
		return nil
	}
	q := &probe{target: target, why: why, seq: p.rng.Uint32(), start: now}
	q.next = now + p.health.stretch(p.cfg.ProbeTimeout) // Lifeguard §IV-A
	q.deadline = now + p.health.stretch(p.cfg.ProbeInterval)
	p.probes = append(p.probes, q)

	p.admission.noteOpened(q)
	p.scheduleRetries(now, q) // sets the earlier times of nekton's timeline
	p.startTiming(now, q)
	p.hurryAfterFIN(now, q)
	return q
}

func (p *Prober) ping(q *probe, seq uint32) {
	ping := Message{Kind: Ping, Seq: seq, Name: q.target.Name, Life: q.life}
	ping.Greets = q.life != (member.Life{}) && q.why != Join // admission.go: the target may not list this node
	p.out.send(q.peer(), ping)
}

// timeOut continues a probe whose stage has ended without an ack.
func (p *Prober) timeOut(now time.Duration, q *probe, view member.View) {
	periodIsOver := p.isPlain(q) && now >= q.deadline
	switch {
	case q.stage == indirect && q.wantsMoreRelays(view):
		p.probeIndirectly(now, q, view) // detour.go: the target has refuted, so some member can reach it
	case q.stage == indirect || periodIsOver:
		q.expireVouch(view)
		p.maybeBeginSearch(now, q)
		p.fail(q)
	default:
		extended := p.maybeExtendDirectStage(now, q) // retry.go: up to two more pings, and one over TCP
		if !extended {
			p.probeIndirectly(now, q, view)
		}
	}
}

// probeIndirectly asks k random members to ping the target, in case only the direct path is broken (SWIM §3.1).
func (p *Prober) probeIndirectly(now time.Duration, q *probe, view member.View) {
	q.stage = indirect
	q.next = q.deadline
	p.prepareIndirectStage(now, q) // retry.go: the relays get at least two fifths of the timeout
	p.pingOtherAddrs(q, view)
	p.askRelays(now, q, p.countRelays(q, view), view)
	p.maybeFailEarly(q) // crash.go: refused connections leave nothing to wait for
}

func (p *Prober) askRelays(now time.Duration, q *probe, k int, view member.View) {
	relays := p.preferredRelays(q, k, view) // detour.go: the last relay that has succeeded is one of the k
	random := view.Pick(p.rng, k-len(relays), func(m member.Member) bool {
		isChosen := len(relays) > 0 && m.Name == relays[0].Name
		return q.canUseRelay(&m) && !isChosen
	})
	relays = append(relays, random...)
	for _, relay := range relays {
		q.relays++
		p.out.send(Peer{relay.Name, relay.Addr}, q.pingReq(now))
		p.probeRelay(now, q, relay.Claim) // reason.go: if no relay responds either, this node is the one at fault
	}
}

func (q *probe) canUseRelay(m *member.Member) bool {
	return m.State == member.Alive && m.Name != q.target.Name
}

func (q *probe) pingReq(now time.Duration) Message {
	return Message{Kind: PingReq, Seq: q.seq, Name: q.target.Name, Life: q.life, Addr: q.target.Says(), Wait: q.next - now}
}

// Receive handles a message from a peer.
func (p *Prober) Receive(now time.Duration, from Peer, msg Message, view member.View) *Outcome {
	out := p.out.reset()
	switch msg.Kind {
	case Ping:
		p.handlePing(now, from, msg, view)
	case PingReq:
		p.handlePingReq(now, from, msg, view)
	case Ack:
		p.handleAck(now, from, msg, view)
	case Nack:
		p.handleNack(now, msg, view)
	}
	return out
}

// handlePing acks a ping, unless it is meant for another member that once had this address.
func (p *Prober) handlePing(now time.Duration, from Peer, ping Message, view member.View) {
	if view.Answers(from.Name, ping.Name, ping.Life) {
		ack := Message{Kind: Ack, Seq: ping.Seq, Name: view.Self().Name}
		p.greetBack(now, from, &ping, &ack, view)
		p.out.send(from, ack)
	}
}

// handleAck ends the probe that an ack belongs to. The ack may come from the target or from a relay.
func (p *Prober) handleAck(now time.Duration, from Peer, ack Message, view member.View) {
	q := p.find(ack.Seq)
	var v Verdict
	p.measureAck(now, q, from, &ack, &v)
	if q == nil {
		p.forwardAck(ack.Seq)
		return
	}
	p.out.Answered = true
	p.crashes.noteResponse(q, ack.Kind)
	p.detours.noteAck(q, from)
	final := p.locateByAck(now, q, from, &ack, view, &v) // addrs.go: false while the target's address is in question
	if final {
		p.succeed(q, v)
	}
}

// find returns the probe that has sent a sequence number, or nil.
func (p *Prober) find(seq uint32) *probe {
	for _, q := range p.probes {
		isExtraPing := q.isRetry(seq) || q.addrs.index(seq) >= 0
		if q.seq == seq || isExtraPing {
			return q
		}
	}
	return nil
}

// handleNack counts a relay that is reachable, although it cannot reach the target either (Lifeguard §IV-A).
func (p *Prober) handleNack(now time.Duration, nack Message, view member.View) {
	q := p.find(nack.Seq)
	answersPingReq := q != nil && q.seq == nack.Seq
	if !answersPingReq || q.nacks >= q.relays {
		return
	}
	q.nacks++
	p.out.Answered = true
	q.hurryDetour(now, view)
	p.countRelayRefusal(q, &nack)
}

// succeed ends a probe whose target has responded.
func (p *Prober) succeed(q *probe, v Verdict) {
	p.health.probeSucceeded()
	v.Alive = true
	p.finish(q, v)
}

// fail ends a probe that has got no ack.
func (p *Prober) fail(q *probe) {
	v, alive := p.resultAtOtherAddrs(q)
	if alive {
		p.succeed(q, v)
		return
	}
	if q.reflectsOnHealth() { // not if the target's host has refused a connection, which shows that this node can receive
		p.health.probeFailed(q.relays, q.nacks)
	}
	p.finish(q, p.refusalEvidence(q))
}

// finish removes a probe, and reports its result.
func (p *Prober) finish(q *probe, v Verdict) {
	p.probes = slices.DeleteFunc(p.probes, func(o *probe) bool { return o == q })
	p.admission.noteFinished(q)
	v.Member.Claim = q.target
	v.Start = q.start
	v.Why = q.why
	if !v.Alive || p.reportsSuccess(&v) {
		p.out.Verdicts = append(p.out.Verdicts, v)
	}
}
