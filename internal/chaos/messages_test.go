//go:build go1.25

package chaos

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

// The invariants of Broadcast and Ask. All methods but checkRequests and checkBroadcastsCounted need the world's lock.

type broadcast struct {
	index     int
	from      *process
	at        time.Duration
	receivers []*process // that had joined the sender's cluster
}

func (w *world) noteBroadcast(from *process) int {
	b := &broadcast{index: len(w.broadcasts), from: from, at: w.now()}
	if w.since(w.lastDisagree) > 2*time.Second {
		b.receivers = slices.DeleteFunc(w.running(), func(p *process) bool { return p == from })
	}
	w.broadcasts = append(w.broadcasts, b)
	return b.index
}

// checkBroadcast: a process handles a broadcast at most once, never its own, never one from before its start, and in the
// order of sending.
func (w *world) checkBroadcast(p *process, m nekton.Message) {
	b := w.broadcasts[decodeIndex(m.Body)]
	w.check(broadcastOnce, !p.handled[b] && b.from != p && m.From == b.from.machine.name,
		"%s handles broadcast %d of %s from %s; it had before: %v", p, b.index, b.from, m.From, p.handled[b])
	p.handled[b] = true
	latest := p.latest[b.from]
	if w.lastOld < b.at-settling {
		w.check(broadcastFresh, b.at >= p.began-3*w.links.latency, "%s handles broadcast %d of %s, from %v before its start", p, b.index,
			b.from, p.began-b.at)
	}
	if latest != nil && !p.isOld() && !b.from.isOld() {
		w.check(broadcastOrder, latest.index < b.index, "%s handles broadcast %d of %s after %d", p, b.index, b.from, latest.index)
	}
	if latest == nil || latest.index < b.index {
		p.latest[b.from] = b
	}
}

// checkBroadcastsCounted: after the faults have ended, a process has handled every broadcast that a running sender sent while both
// were members, or has counted a gap.
func (w *world) checkBroadcastsCounted(p *process) {
	lost := p.current.Stats().MessagesLost
	p.locked(func() {
		for _, b := range w.broadcasts {
			if slices.Contains(b.receivers, p) && w.isRunning(b.from, 0) && !b.from.isOld() {
				w.check(broadcastCounted, p.handled[b] || lost > 0, "%s has silently lost broadcast %d of %s", p, b.index, b.from)
			}
		}
	})
}

// checkDelivery: on a healthy network with stable membership, every member gets a broadcast within two seconds.
func (w *world) checkDelivery() {
	for ; w.delivered < len(w.broadcasts) && w.since(w.broadcasts[w.delivered].at) >= 2*time.Second; w.delivered++ {
		b := w.broadcasts[w.delivered]
		if w.lastFault > b.at-settling || w.lastChurn >= b.at {
			continue
		}
		for _, p := range b.receivers {
			w.check(broadcastArrives, p.handled[b], "%s has not got broadcast %d of %s", p, b.index, b.from)
		}
	}
}

type request struct {
	from     *process
	to       *machine
	topic    string
	at       time.Duration
	listed   bool       // the sender had the target as a member
	handlers []*process // that were called with it
	err      error
}

func (w *world) noteRequest(from *process, to *machine, topic string) int {
	_, listed := from.Member(to.name)
	w.requests = append(w.requests, &request{from: from, to: to, topic: topic, at: w.now(), listed: listed})
	return len(w.requests) - 1
}

// checkResponse: a response belongs to its request. Between two healthy members, a fast handler answers at once whatever else the
// two are doing, and an overloaded one is busy or late, but never drops the connection.
func (w *world) checkResponse(index int, response []byte, err error) {
	r := w.requests[index]
	r.err = err
	took := w.since(r.at)
	if r.from.isOld() { // its errors say nothing about the handler
		r.err = nil
		w.check(askOnce, err != nil || decodeIndex(response) == index, "request %d of %s ends with %v", index, r.from, response)
		return
	}
	w.check(askOnce, took <= 10*time.Second+2*w.links.latency && (err != nil || decodeIndex(response) == index && len(r.handlers) > 0),
		"request %d of %s ends after %v with %v, %v", index, r.from, took, response, err)
	if !r.listed || !w.wereConnected(r.from, r.to.process, took+10*time.Second) || r.to.process.isOld() {
		return
	}
	if r.topic == fastTopic && errors.Is(err, nekton.ErrBusy) && w.burstSize(r) > handlerQueue {
		return
	}
	overloaded := errors.Is(err, nekton.ErrBusy) || errors.Is(err, context.DeadlineExceeded)
	w.check(askIsolated, r.topic == fastTopic && (err == nil && took < time.Second) || r.topic == slowTopic && (err == nil || overloaded),
		"a %s request of %s to %s ends after %v with %v", r.topic, r.from, r.to, took, err)
}

// handlerQueue is how many messages may wait for one handler.
const handlerQueue = 1000

// burstSize counts the requests for the same handler as r that were sent within a second of it.
func (w *world) burstSize(r *request) (count int) {
	for _, other := range w.requests {
		if other.to == r.to && other.topic == r.topic && (other.at-r.at).Abs() < time.Second {
			count++
		}
	}
	return count
}

// checkRequests runs when all processes have ended: a request is handled at most once, by the member that it names, and not at all if
// its error says so.
func (w *world) checkRequests() {
	for i, r := range w.requests {
		most := 1
		if r.err != nil && !errors.Is(r.err, nekton.ErrMaybeHandled) {
			most = 0
		}
		astray := slices.ContainsFunc(r.handlers, func(p *process) bool { return p.machine != r.to })
		w.check(askOnce, len(r.handlers) <= most && !astray, "request %d of %s to %s at %v ended with %v, and was handled by %v",
			i, r.from, r.to, r.at, r.err, r.handlers)
	}
}
