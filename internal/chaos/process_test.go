//go:build go1.25

package chaos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

const (
	valueKey       = "state"
	broadcastTopic = "news"
	fastTopic      = "fast"
	slowTopic      = "slow"
	slowHandler    = 20 * time.Millisecond // so that 900 requests overload a member
)

// A process is an application that uses every feature of the library. It reports what it does and sees to the invariants.
type process struct {
	node
	current  *nekton.Node // the same, or nil in a process of the old release
	w        *world
	machine  *machine
	id       int
	began    time.Duration
	how      startup
	leases   leases
	status   http.Handler
	handling atomic.Int32 // calls of the slow handler
	passed   atomic.Bool  // its health check has passed once

	ctx   context.Context
	end   context.CancelFunc
	tasks sync.WaitGroup

	// The world's lock guards what follows.
	killed     bool
	joined     bool                     // WaitJoined has returned nil
	version    int                      // of its value
	watched    map[string]value         // by member, as Watch has yielded them
	newest     map[int]int              // the newest version that Watch has yielded, by process
	told       map[string]bool          // the members, as Events has yielded them
	handled    map[*broadcast]bool      // the broadcasts of others
	latest     map[*process]*broadcast  // of each sender, in the order of sending
	candidates map[string]int           // calls of Hold that wait, by lease
	observed   observation              // by the last sample
	waitedFrom map[string]time.Duration // by lease: since when nothing keeps it from acquiring the lease
}

// A node has the methods that the application uses in every release.
type node interface {
	Members() []nekton.Member
	Member(name string) (nekton.Member, bool)
	Set(key string, value any) error
	Broadcast(topic string, body []byte) error
	Ask(ctx context.Context, name, topic string, body []byte) ([]byte, error)
	SetKeys(keys ...[]byte) error
	Voters() (alive, missing []string)
	InMajority() bool
	Close() error

	// valueOf returns what a member has published.
	valueOf(name string) value
}

type leases interface {
	Hold(ctx context.Context, name string, ttl time.Duration, f func(context.Context, int64) error) error
}

type currentNode struct{ *nekton.Node }

func (n currentNode) valueOf(name string) value {
	m, _ := n.Member(name)
	v, _ := nekton.Get[value](m, valueKey)
	return v
}

// A value is what a process publishes.
type value struct {
	Process, Version int
	Padding          []byte
}

func newProcess(w *world, m *machine, how startup) *process {
	p := &process{
		w: w, machine: m, id: len(w.processes), began: w.now(), how: how,
		watched: map[string]value{}, newest: map[int]int{}, told: map[string]bool{}, handled: map[*broadcast]bool{},
		latest: map[*process]*broadcast{}, candidates: map[string]int{}, waitedFrom: map[string]time.Duration{},
	}
	p.ctx, p.end = context.WithCancel(context.Background())
	return p
}

// String is the name of the member and the number of the process.
func (p *process) String() string {
	if p.isOld() {
		return fmt.Sprintf("%s#%d(old)", p.machine.name, p.id)
	}
	return fmt.Sprintf("%s#%d", p.machine.name, p.id)
}

func (p *process) isOld() bool { return p.how.old }

func (p *process) note(format string, args ...any) {
	p.w.note("%s %s", p, fmt.Sprintf(format, args...))
}

// locked runs f with the world's lock, unless the process was killed: what its goroutines still do then never happened.
func (p *process) locked(f func()) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if !p.killed {
		f()
	}
}

func (p *process) spawn(f func()) { p.tasks.Go(f) }

func (p *process) start(c nekton.Config) (err error) {
	if p.isOld() {
		p.node, p.leases, err = p.w.old.start(c, p.handlers())
		return err
	}
	if p.w.has(healthChecks) {
		c.Check = p.checkHealth
	}
	if p.current, err = nekton.Start(c); err != nil {
		return err
	}
	p.node, p.leases, p.status = currentNode{p.current}, lease.New(p.current), status.Handler(p.current)
	for topic, handler := range p.handlers() {
		p.current.Handle(topic, handler)
	}
	p.spawn(func() {
		if p.current.WaitJoined(p.ctx) == nil {
			p.locked(func() { p.joined = true; p.note("has joined") })
		}
	})
	p.spawn(func() {
		for e := range p.current.Events(p.ctx) {
			p.locked(func() { p.w.checkEvent(p, e) })
		}
	})
	p.spawn(func() {
		for v := range nekton.Watch[value](p.ctx, p.current, valueKey) {
			p.locked(func() { p.w.checkValue(p, v) })
		}
	})
	return nil
}

// handlers are the application's handlers, by topic.
type handlers map[string]func(nekton.Message) ([]byte, error)

func (p *process) handlers() handlers {
	return handlers{broadcastTopic: p.handleBroadcast, fastTopic: p.handleRequest, slowTopic: p.handleRequest}
}

// Close shuts the application down in the documented order: it releases its leases, and then leaves.
func (p *process) Close() error {
	p.end()
	p.tasks.Wait()
	return p.node.Close()
}

// checkHealth hangs until the dependency of the application is up.
func (p *process) checkHealth(ctx context.Context) error {
	if sleep(ctx, p.began+p.how.firstCheck-p.w.now()) {
		p.passed.Store(true)
	}
	return ctx.Err()
}

func (p *process) isReady() bool {
	response := httptest.NewRecorder()
	p.status.ServeHTTP(response, httptest.NewRequest("GET", "/ready", nil))
	return response.Code == http.StatusOK
}

func (p *process) probeReadiness() {
	if p.w.has(healthChecks) && !p.isOld() {
		p.w.check(readyAfterCheck, !p.isReady() || p.passed.Load(), "%s is ready before its first health check has passed", p)
	}
}

func (p *process) set(padding int) {
	p.locked(func() { p.version++ })
	p.note("sets version %d, %d bytes", p.version, padding)
	err := p.Set(valueKey, value{p.id, p.version, make([]byte, padding)})
	p.w.check(callsSucceed, err == nil, "%s: %v", p, err)
}

// Broadcasts and requests carry their index in the world's lists.
func encodeIndex(i int) []byte { return binary.AppendUvarint(nil, uint64(i)) }

func decodeIndex(b []byte) int { i, _ := binary.Uvarint(b); return int(i) }

func (p *process) broadcast() {
	var index int
	p.locked(func() { index = p.w.noteBroadcast(p) })
	p.note("broadcasts %d", index)
	err := p.Broadcast(broadcastTopic, encodeIndex(index))
	p.w.check(callsSucceed, err == nil, "%s: %v", p, err)
}

func (p *process) handleBroadcast(m nekton.Message) ([]byte, error) {
	p.locked(func() { p.w.checkBroadcast(p, m) })
	return nil, nil
}

func (p *process) ask(to *machine, topic string, count int) {
	p.note("sends %d %s requests to %s", count, topic, to)
	for range count {
		var index int
		p.locked(func() { index = p.w.noteRequest(p, to, topic) })
		p.spawn(func() {
			response, err := p.Ask(p.ctx, to.name, topic, encodeIndex(index))
			if p.ctx.Err() == nil {
				p.locked(func() { p.w.checkResponse(index, response, err) })
			}
		})
	}
}

func (p *process) handleRequest(m nekton.Message) ([]byte, error) {
	p.w.mu.Lock()
	r := p.w.requests[decodeIndex(m.Body)]
	r.handlers = append(r.handlers, p)
	p.w.mu.Unlock()
	if m.Topic == slowTopic {
		p.w.check(askOnce, p.handling.Add(1) == 1, "%s handles two requests of one topic at once", p)
		time.Sleep(slowHandler)
		p.handling.Add(-1)
	}
	return m.Body, nil
}

// campaign waits for a lease for some time, and keeps it for another. If again is set, it repeats that.
func (p *process) campaign(name string, lasts, keep time.Duration, again bool) {
	p.note("campaigns for %s for %v", name, lasts.Round(time.Millisecond))
	p.spawn(func() {
		ctx, cancel := context.WithTimeout(p.ctx, lasts)
		defer cancel()
		for p.hold(ctx, name, keep); again && sleep(ctx, time.Second); {
			p.hold(ctx, name, keep)
		}
	})
}

func (p *process) hold(ctx context.Context, name string, keep time.Duration) (held bool) {
	p.locked(func() { p.candidates[name]++ })
	err := p.leases.Hold(ctx, name, p.w.ttl, func(ctx context.Context, token int64) error {
		h := &holder{process: p, lease: name, token: token}
		held = true
		p.locked(func() { p.candidates[name]--; p.w.checkAcquisition(h) })
		sleep(ctx, keep)
		p.locked(func() { p.w.checkEnd(h, errors.Is(context.Cause(ctx), lease.ErrLost)) })
		time.Sleep(p.w.ttl / 20) // a holder has a tenth of the TTL to stop
		p.locked(func() { p.w.noteRelease(h) })
		return nil
	})
	if !held {
		p.locked(func() { p.candidates[name]--; p.note("gives up waiting: %v", err) })
	}
	return held
}

func (p *process) changeVoters(list []string) {
	p.spawn(func() { _ = p.tryVoters(list) })
}

func (p *process) tryVoters(list []string) error {
	ctx, cancel := context.WithTimeout(p.ctx, 20*time.Second)
	defer cancel()
	p.note("calls ChangeVoters%v", list)
	p.w.change(func() { p.w.changing++ })
	err := p.current.ChangeVoters(ctx, list...)
	p.w.change(func() { p.w.changing-- })
	p.note("returns from ChangeVoters%v: %v", list, err)
	return err
}

// findings does what nekton doctor does: it asks all members twice, and keeps what both rounds show.
func (p *process) findings() ([]report.Finding, error) {
	before, err := report.AskAll(p.ctx, p.current)
	if err != nil || !sleep(p.ctx, 3*time.Second) {
		return nil, errors.Join(err, p.ctx.Err())
	}
	after, err := report.AskAll(p.ctx, p.current)
	if err != nil {
		return nil, err
	}
	return after.Findings(before), p.ctx.Err()
}

func (p *process) diagnose() {
	if p.isOld() {
		return
	}
	began := p.w.now()
	if findings, err := p.findings(); err == nil {
		p.locked(func() { p.w.checkDiagnosis(p, began, findings) })
	}
}
