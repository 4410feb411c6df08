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
	valueKey = "state"

	patient      = 20 * time.Second // the time limit of a call without a short deadline
	longestStall = 15 * time.Second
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
	reshards chan struct{}
	handling atomic.Int32 // calls of the slow handler
	muted    atomic.Bool  // it was killed, so its log means nothing
	passed   atomic.Bool  // its health check has passed once
	resumes  atomic.Int64 // when its stall ends

	ctx     context.Context
	end     context.CancelFunc
	tasks   sync.WaitGroup
	lastSet sync.Once // before Close, which may be called again

	// The world's lock guards what follows.
	killed     bool
	ended      time.Duration                // when it was killed, or began to shut down
	joined     bool                         // WaitJoined has returned nil
	version    int                          // of its value
	observers  [2]observer                  // a prompt one, and one that is slow and stalls
	sent       []*broadcast                 // its own
	handled    map[*broadcast]time.Duration // those of others, and when
	latest     map[origin]*broadcast        // in the order of sending
	gaveUpOn   *machine                     // the target of the latest request that reached its deadline
	candidates map[string]int               // calls of Hold that wait, by lease
	waitedFrom map[string]time.Duration     // by lease: since when nothing keeps it from acquiring the lease
	observed   observation
}

// An observer is a loop over Events and one over Watch.
type observer struct {
	isSlow  bool
	told    map[string]bool  // the members, as Events has yielded them
	watched map[string]value // by member, as Watch has yielded them
	newest  map[int]int      // the newest version that Watch has yielded, by process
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
	Size             int // of the padding, before paddingOf edits it
	Padding          []byte
}

func newProcess(w *world, m *machine, how startup, voters []string) *process {
	p := &process{
		w: w, machine: m, id: len(w.processes), began: w.now(), ended: never, how: how,
		handled: map[*broadcast]time.Duration{}, latest: map[origin]*broadcast{},
		candidates: map[string]int{}, waitedFrom: map[string]time.Duration{},
		observed: observation{voters: voters, votersSince: w.now(), lastRival: w.now(), admitted: never, peers: map[*process]*peer{}},
	}
	for i := range p.observers {
		p.observers[i] = observer{isSlow: i > 0, told: map[string]bool{}, watched: map[string]value{}, newest: map[int]int{}}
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
	p.node, p.leases, p.status = currentNode{p.current}, lease.New(p.current), status.Handler(p.current, "localhost")
	for topic, handler := range p.handlers() {
		p.current.Handle(topic, handler)
	}
	p.current.Handle(wideTopic, handleWide)
	p.current.Handle(loadTopic, handleLoad)
	p.spawn(p.waitJoined)
	p.startSharding(p.leases.(*lease.Leases))
	p.observe(&p.observers[0], func() {})
	p.observe(&p.observers[1], func() { p.work(p.how.perEvent) })
	return nil
}

func (p *process) waitJoined() {
	p.callWithin(p.how.joinDeadline, "WaitJoined", func(ctx context.Context) { _ = p.current.WaitJoined(ctx) })
	if p.current.WaitJoined(p.ctx) == nil {
		p.locked(func() { p.w.checkJoin(p) })
	}
}

func (p *process) observe(o *observer, work func()) {
	p.spawn(func() {
		for e := range p.current.Events(p.ctx) {
			p.locked(func() { p.w.checkEvent(p, o, e) })
			work()
		}
	})
	p.spawn(func() {
		for v := range nekton.Watch[value](p.ctx, p.current, valueKey) {
			p.locked(func() { p.w.checkValue(p, o, v) })
			work()
		}
	})
}

// stall blocks the slow handlers and the slow observer for some time.
func (p *process) stall(lasts time.Duration) {
	p.note("stalls for %v", lasts.Round(time.Millisecond))
	p.resumes.Store(int64(p.w.now() + lasts))
}

// work takes some time, and longer while the application stalls.
func (p *process) work(takes time.Duration) {
	sleep(p.ctx, takes+max(0, time.Duration(p.resumes.Load())-p.w.now()))
}

// callWithin makes a blocking call with a deadline, which it must keep.
func (p *process) callWithin(limit time.Duration, name string, call func(context.Context)) {
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()
	began := time.Now()
	call(ctx)
	if took := time.Since(began); took >= limit {
		p.w.check(deadlinesKept, took <= limit+time.Millisecond, "%s returns after %v on %s, with a limit of %v", name, took, p, limit)
	}
}

// query makes the blocking calls that no other workload makes.
func (p *process) query(to *machine, limit time.Duration) {
	if p.isOld() {
		return
	}
	p.note("pings %s and queries all, limit %v", to, limit)
	p.spawn(func() {
		p.callWithin(limit, "Ping", func(ctx context.Context) { _, _ = p.current.Ping(ctx, to.name, "") })
		p.callWithin(limit+time.Second, "Inspect", func(ctx context.Context) { // it may take that second to diagnose a timeout
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			_, _ = p.current.Inspect(ctx, "", report.Question{Of: to.name, Try: true})
		})
		p.callWithin(limit, "AskAll", func(ctx context.Context) {
			for range p.current.AskAll(ctx, p.Members(), wideTopic, nil) {
			}
		})
	})
}

// handlers are the application's handlers, by topic.
type handlers map[string]func(nekton.Message) ([]byte, error)

func (p *process) handlers() handlers {
	return handlers{newsTopic: p.handleBroadcast, workTopic: p.handleBroadcast, fastTopic: p.handleRequest, slowTopic: p.handleRequest}
}

// Close shuts the application down in the documented order: it releases its leases, and then leaves.
func (p *process) Close() error {
	p.end()
	p.tasks.Wait()
	if p.w.has(loadedCloses) && !p.muted.Load() {
		p.lastSet.Do(func() { p.set([]int{0, 500, 20_000}[p.id%3]) })
	}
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
	if p.w.has(healthChecks) && !p.isOld() && !p.passed.Load() {
		p.w.check(readyAfterCheck, !p.isReady() || p.passed.Load(), "%s is ready before its first health check has passed", p)
	}
}

func (p *process) set(padding int) {
	p.note("sets version %d, %d bytes", p.version+1, padding)
	p.setQuietly(padding)
}

func (p *process) setQuietly(padding int) {
	p.locked(func() { p.version++ })
	v := value{Process: p.id, Version: p.version, Size: padding}
	v.Padding = paddingOf(v)
	err := p.Set(valueKey, v)
	p.w.check(callsSucceed, err == nil, "%s: %v", p, err)
}

// Broadcasts and requests carry their index in the world's lists.
func encodeIndex(i int) []byte { return binary.AppendUvarint(nil, uint64(i)) }

func decodeIndex(b []byte) int { i, _ := binary.Uvarint(b); return int(i) }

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
