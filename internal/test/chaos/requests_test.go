package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
)

// The workload and the invariants of Ask.

const (
	fastTopic   = "fast"
	slowTopic   = "slow"                // its handler takes slowHandler, and stalls with the application
	slowHandler = 20 * time.Millisecond // so that 900 requests overload a member

	longestAsk   = 10 * time.Second
	handlerQueue = 1000             // requests that may wait for one handler
	laneCapacity = 128              // requests in flight to one member and topic
	idleTime     = 30 * time.Second // for which a connection is kept
)

type request struct {
	index     int
	from      *process
	to        *machine
	topic     string
	at, limit time.Duration
	mayBeMute bool       // it may take a connection that a firewall has forgotten, because no request has found that out yet
	handlers  []*process // that were called with it
	err       error
}

func (r *request) String() string {
	return fmt.Sprintf("%s request %d (sent by %s to %s at %.3f, limit %v)", r.topic, r.index, r.from, r.to, r.at.Seconds(), r.limit)
}

func (p *process) askAtOnce(to *machine, topic string, count int, limit time.Duration) {
	p.note("sends %d %s requests to %s, limit %v", count, topic, to, limit)
	for range count {
		p.spawn(func() { p.ask(to, topic, limit) })
	}
}

func (p *process) poll(to *machine, lasts, limit time.Duration) {
	p.note("polls %s for %v, limit %v", to, lasts.Round(time.Millisecond), limit)
	p.spawn(func() {
		for end := p.w.now() + lasts; p.w.now() < end && sleep(p.ctx, 500*time.Millisecond); {
			p.ask(to, fastTopic, limit)
		}
	})
}

// ask returns the request when it has ended, or nil if the process was killed before.
func (p *process) ask(to *machine, topic string, limit time.Duration) (r *request) {
	if p.locked(func() { r = p.w.noteRequest(p, to, topic, min(limit, longestAsk)) }); r == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()
	response, err := p.Ask(ctx, to.name, topic, encodeIndex(r.index))
	if p.ctx.Err() == nil {
		p.locked(func() { p.w.checkResponse(r, response, err) })
	}
	return r
}

func (p *process) handleRequest(m nekton.Message) ([]byte, error) {
	p.w.mu.Lock()
	r := p.w.requests[decodeIndex(m.Body)]
	r.handlers = append(r.handlers, p)
	p.w.mu.Unlock()
	if m.Topic == slowTopic {
		p.w.verify(askOnce, p.handling.Add(1) == 1, "%s handles two requests of one topic at once", p)
		p.work(slowHandler)
		p.handling.Add(-1)
	}
	return m.Body, nil
}

// noteRequest needs the world's lock, and so do the other methods of the world that take a request.
func (w *world) noteRequest(from *process, to *machine, topic string, limit time.Duration) *request {
	r := &request{index: len(w.requests), from: from, to: to, topic: topic, at: w.now(), limit: limit}
	if silenced := w.path(from.machine, to).lastSilenced; to.process != nil && w.since(silenced) < idleTime+longestAsk {
		r.mayBeMute = from.peer(to.process).lastOverdue <= silenced
	}
	w.requests = append(w.requests, r)
	return r
}

// checkResponse: a response belongs to its request, and comes by the deadline.
func (w *world) checkResponse(r *request, response []byte, err error) {
	took := w.since(r.at)
	w.verify(askOnce, err != nil || decodeIndex(response) == r.index && len(r.handlers) > 0, "%v gets the response %v", r, response)
	if r.from.isOld() { // its errors say nothing about the handler
		return
	}
	if r.err = err; took >= r.limit {
		w.check(deadlinesKept, took <= r.limit+time.Millisecond, "%v ends after %v with %v", r, took, err)
		r.from.gaveUpOn = r.to
	}
	if to := r.to.process; to != nil && !to.isOld() {
		w.checkIsolation(r, took)
		if peer := r.from.peer(to); took >= max(r.limit, 2*time.Second) && errors.Is(err, nekton.ErrMaybeHandled) {
			peer.lastOverdue = max(peer.lastOverdue, r.at)
		}
	}
}

// checkIsolation: while TCP works between two members, a fast handler answers promptly whatever else the two are doing, and an overloaded
// one is busy or late, but never drops the connection. Once a request has met a forgotten connection, no later one does.
func (w *world) checkIsolation(r *request, took time.Duration) {
	silenced := w.path(r.from.machine, r.to).lastSilenced
	if w.reachedSince(r.from, r.to.process) > r.at-longestAsk || r.mayBeMute || silenced >= r.at {
		return
	}
	name, prompt := askIsolated, time.Second+20*w.roundTrip
	if r.at-silenced < idleTime {
		name = askAvoidsMuteConnections
	}
	late, busy := errors.Is(r.err, context.DeadlineExceeded), errors.Is(r.err, nekton.ErrBusy)
	holds := r.err == nil || late && took >= r.limit || busy && !late && (r.topic == slowTopic || w.burstSize(r) > handlerQueue)
	w.check(name, holds && (r.topic == slowTopic || took < prompt), "%v ends after %v with %v", r, took, r.err)
}

// burstSize counts the requests for the same handler as r that were sent within a second of it.
func (w *world) burstSize(r *request) (count int) {
	for _, other := range w.requests {
		if other.to == r.to && other.topic == r.topic && (other.at-r.at).Abs() < time.Second {
			count++
		}
	}
	return count
}

// refusedRequests returns how many requests p has certainly refused for lack of room, and how many it may have.
func (w *world) refusedRequests(p *process) (least, most int) {
	var unhandled, all int
	for _, r := range w.requests {
		if r.to != p.machine || r.at < p.began-longestAsk {
			continue
		}
		if len(r.handlers) == 0 {
			unhandled++
		}
		if r.at >= p.began && errors.Is(r.err, nekton.ErrBusy) && !errors.Is(r.err, context.DeadlineExceeded) {
			least++
		}
		all++
	}
	if all < handlerQueue {
		return least, least
	}
	return least, unhandled
}

// The handler of wideTopic takes long enough for a whole lane to fill.
const (
	wideTopic   = "wide"
	wideHandler = 3 * time.Second
)

func handleWide(nekton.Message) ([]byte, error) { time.Sleep(wideHandler); return nil, nil }

// checkCapacity runs after the faults have ended: a process that has given up on requests can still fill a lane.
func (w *world) checkCapacity(p *process) {
	var to *process
	p.locked(func() {
		if p.gaveUpOn != nil && p.gaveUpOn != p.machine {
			to = p.gaveUpOn.process
		}
	})
	if to == nil || to.isOld() {
		return
	}
	to.current.HandleConcurrently(wideTopic, laneCapacity, handleWide)
	ctx, cancel := context.WithTimeout(p.ctx, 2*wideHandler-time.Millisecond) // too short for a second turn
	defer cancel()
	var calls sync.WaitGroup
	for range laneCapacity {
		calls.Go(func() {
			_, err := p.Ask(ctx, to.machine.name, wideTopic, nil)
			w.check(requestCapacityReturns, err == nil, "%s cannot send %d requests at once to %s: %v", p, laneCapacity, to, err)
		})
	}
	calls.Wait()
}

// checkRequests runs when all processes have ended: a request is handled at most once, by the member that it names, and not at all if
// its error says so.
func (w *world) checkRequests() {
	for _, r := range w.requests {
		most := 1
		if r.err != nil && !errors.Is(r.err, nekton.ErrMaybeHandled) {
			most = 0
		}
		astray := slices.ContainsFunc(r.handlers, func(p *process) bool { return p.machine != r.to })
		w.verify(askOnce, len(r.handlers) <= most && !astray, "%v ended with %v, and was handled by %v", r, r.err, r.handlers)
		if r.err != nil && len(r.handlers) > 0 {
			w.count(askOnce)
		}
	}
}
