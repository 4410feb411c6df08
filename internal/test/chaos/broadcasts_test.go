package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

// The workload and the invariants of Broadcast. The methods of the world need its lock.

const (
	newsTopic   = "news" // its handler takes no time
	workTopic   = "work" // its handler takes workHandler, and stalls with the application
	workHandler = time.Millisecond

	retention = 30 * time.Second
	// catchUp is how much of the retention a member may need to learn of a gap, and to fetch it.
	catchUp = 10 * time.Second
)

// A series is a number of broadcasts at a steady rate.
type series struct {
	topic       string
	count, size int
	pause       time.Duration
}

type broadcast struct {
	index int
	from  *process
	topic string
	at    time.Duration
}

func (b *broadcast) String() string {
	return fmt.Sprintf("broadcast %d (%s, sent by %s at %.3f)", b.index, b.topic, b.from, b.at.Seconds())
}

func (p *process) broadcastAll(s series) {
	p.note("begins %d broadcasts of %d bytes on %s, %v apart", s.count, s.size, s.topic, s.pause)
	p.spawn(func() {
		for i := 0; i < s.count && p.ctx.Err() == nil; i++ {
			if p.broadcast(s.topic, s.size); s.pause > 0 {
				sleep(p.ctx, s.pause)
			}
		}
	})
}

// broadcast holds the lock throughout, so that the indexes are in the order of sending.
func (p *process) broadcast(topic string, size int) {
	p.locked(func() {
		b := &broadcast{index: len(p.w.broadcasts), from: p, topic: topic, at: p.w.now()}
		err := p.Broadcast(topic, append(encodeIndex(b.index), make([]byte, size)...))
		if p.w.check(callsSucceed, err == nil, "%s: %v", p, err); err == nil {
			p.w.broadcasts, p.sent = append(p.w.broadcasts, b), append(p.sent, b)
		}
	})
}

func (p *process) handleBroadcast(m nekton.Message) ([]byte, error) {
	p.locked(func() { p.w.checkBroadcast(p, m) })
	if m.Topic == workTopic {
		p.work(workHandler)
	}
	return nil, nil
}

// An origin is a sender and a topic. Topics are handled concurrently, so only the broadcasts of one origin have an order.
type origin struct {
	from  *process
	topic string
}

// checkBroadcast: a process handles a broadcast at most once, never its own, never one from before its start, and in the
// order of sending.
func (w *world) checkBroadcast(p *process, m nekton.Message) {
	b := w.broadcasts[decodeIndex(m.Body)]
	w.check(broadcastOnce, !p.hasHandled(b) && b.from != p && m.From == b.from.machine.name,
		"%s handles %v from %s; it had before: %v", p, b, m.From, p.hasHandled(b))
	p.handled[b] = w.now()
	w.verify(broadcastFresh, b.at >= p.began-time.Millisecond, "%s handles %v, from %v before its start", p, b, p.began-b.at)
	key := origin{b.from, b.topic}
	latest := p.latest[key]
	if latest != nil {
		w.check(broadcastOrder, latest.index < b.index, "%s handles %v after %d", p, b, latest.index)
	}
	if latest == nil || latest.index < b.index {
		p.latest[key] = b
	}
	if latest == nil && b.from.sentBetween(p.began-retention, p.began) {
		w.count(broadcastFresh)
	}
}

func (p *process) hasHandled(b *broadcast) bool { _, ok := p.handled[b]; return ok }

// sentBetween reports whether the process has sent a broadcast in that time.
func (p *process) sentBetween(from, to time.Duration) bool {
	i, _ := slices.BinarySearchFunc(p.sent, from, func(b *broadcast, at time.Duration) int { return int(b.at - at) })
	return i < len(p.sent) && p.sent[i].at < to
}

// isOwed reports whether a broadcast was sent after the members, and so its sender, had listed the process.
func isOwed(b *broadcast, p *process) bool {
	return b.from != p && max(p.observed.admitted, p.peer(b.from).met) <= b.at
}

// checkDelivery: on a healthy network, every member gets a broadcast within two seconds, whatever its other handlers do, and also if the
// sender has shut down meanwhile.
func (w *world) checkDelivery() {
	const within = 2 * time.Second
	running := w.running()
	for ; w.delivered < len(w.broadcasts) && w.since(w.broadcasts[w.delivered].at) >= within; w.delivered++ {
		b := w.broadcasts[w.delivered]
		if b.topic != newsTopic || !w.wasHealthy(b.at) || b.from.killed {
			continue
		}
		for _, p := range running {
			if !isOwed(b, p) {
				continue
			}
			name := broadcastArrives
			switch {
			case b.from.ended != never:
				name = lastBroadcastArrives
			case b.at < p.began+retention && b.from.sentBetween(p.began-time.Second, p.began):
				name = broadcastReachesNewcomer
			}
			w.check(name, p.hasHandled(b), "%s has not got %v", p, b)
		}
	}
}

// supplier returns a process that had a broadcast, and was in contact with p for catchUp while it was retained, and the time of that.
func (w *world) supplier(b *broadcast, p *process) (*process, span) {
	for other, peer := range p.observed.peers {
		since, has := other.handled[b]
		if other == b.from {
			since, has = b.at, true
		}
		for _, c := range peer.contacts {
			c = span{max(c.from, since), min(c.to, b.at+retention)}
			if has && c.to-c.from >= catchUp && (p.hasHandled(b) || givesUpAt(b, p, other)-c.from >= catchUp) {
				return other, c
			}
		}
	}
	return nil, span{}
}

// givesUpAt returns when p may give up on a recent predecessor of b that the other process lacks too. It then skips all that it lacks.
func givesUpAt(b *broadcast, p, other *process) time.Duration {
	for _, earlier := range b.from.sent {
		isRecent := b.at-retention-catchUp < earlier.at && earlier.index < b.index
		if isRecent && other != b.from && isOwed(earlier, p) && !p.hasHandled(earlier) && !other.hasHandled(earlier) {
			return earlier.at + retention
		}
	}
	return never
}

// checkRepair: a process has handled every broadcast from before the given time that another could supply.
func (w *world) checkRepair(p *process, before time.Duration) {
	for _, b := range w.broadcasts {
		at, handled := p.handled[b]
		if b.at >= before || !isOwed(b, p) || handled && at-b.at < 2*time.Second {
			continue
		}
		name := broadcastRepaired
		if handled && b.topic == workTopic {
			name = slowHandlerLosesNothing
		}
		if from, contact := w.supplier(b, p); from != nil {
			w.check(name, handled, "%s has lost %v, although %s had it, and was in contact %v", p, b, from, contact)
		}
	}
}

// checkLossCount runs after the faults have ended. MessagesLost has at least the gaps that the process could see, and at most what it
// has missed during its life. It also counts refused requests.
func (w *world) checkLossCount(p *process) {
	lost := int(p.current.Stats().MessagesLost)
	least, most := w.refusedRequests(p)
	var gaps []string
	for _, from := range w.processes {
		visible, missed := w.countGaps(p, from)
		if least, most = least+visible, most+missed; missed > 0 {
			gaps = append(gaps, fmt.Sprintf("%d to %d of %s", visible, missed, from))
		}
	}
	const format = "%s has counted %d lost messages, and has lost %d to %d; broadcasts: %q"
	w.verify(broadcastCounted, lost >= least, format, p, lost, least, most, gaps)
	w.verify(lossesWereDue, lost <= most, format, p, lost, least, most, gaps)
	if len(gaps) > 0 && least > 0 {
		w.count(broadcastCounted)
	}
	if len(gaps) > 0 && lost > 0 {
		w.count(lossesWereDue)
	}
}

// countGaps returns how many broadcasts of one sender p must count, and how many it has missed during its life. A gap at the end shows
// only while the sender runs, and one at the beginning counts as one message if the sender is the older process. If no member has
// answered for the retention time, p cannot tell that all of that gap predates it.
func (w *world) countGaps(p, from *process) (visible, missed int) {
	gap, isFirst := 0, true
	closeGap := func() {
		if isFirst && from.began < p.began {
			gap = min(gap, 1)
		}
		visible, gap, isFirst = visible+gap, 0, false
	}
	for _, b := range from.sent {
		switch {
		case p.hasHandled(b):
			if isFirst && missed == 0 && from.sent[0].at < p.began && p.handled[b]-p.began >= retention && p.handled[b]-b.at > catchUp {
				missed = 1
			}
			closeGap()
		case isOwed(b, p):
			gap++
			fallthrough
		case from != p && b.at >= p.began-time.Millisecond:
			missed++
		}
	}
	if w.isRunning(from, 0) {
		closeGap()
	}
	return visible, missed + countUndated(p, from)
}

// countUndated returns how many broadcasts from before its start p may count, as docs/internals/rare-cases.md states: those of a sender
// that is older by up to a second, if p has handled nothing of it while they were retained.
func countUndated(p, from *process) (count int) {
	if p.began-from.began > time.Second+time.Millisecond {
		return 0
	}
	for _, b := range from.sent {
		if p.hasHandled(b) && p.handled[b] < from.sent[0].at+retention {
			return 0
		}
		if b.at < p.began-time.Millisecond {
			count++
		}
	}
	return count
}
