package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// A world is a cluster on a network with latency. It checks every call for one owner and for increasing tokens.
type world struct {
	*nektontest.Cluster[*app]
	t    *testing.T
	keys []string
	logs testkit.Log
	setup

	mu      sync.Mutex // guards what follows
	calls   map[string]*callRecord
	moves   int           // starts on another member than the key's previous one
	stops   int           // calls that were canceled on a member that was not shutting down
	handoff time.Duration // the longest time from a call's return to the key's start on another member
	slow    map[string]time.Duration
	sick    map[string]bool
	broken  map[string]bool  // the keys and members whose calls fail
	changed chan struct{}    // closed and replaced by setBroken
	causes  map[string]error // by key: why its latest call was canceled
}

type setup struct {
	members     int // a, b, c and so on; the first three are the voters
	grace       time.Duration
	routers     string // the members that own no keys
	serves      bool   // the others call Serve, and not Run
	hasAgents   bool   // the voters only call Vote
	spareAgents string // other members that only call Vote

	adjust func(name string, s *setup) // changes the setup for one member

	timing              nekton.Timing
	cancelRequestsAfter time.Duration
	stopTime            time.Duration // how long every canceled call takes to return
}

type callRecord struct {
	member   string
	token    int64
	returned time.Time // zero while it runs
}

type app struct {
	*nekton.Node
	group *Group // nil for an agent
	stop  context.CancelFunc
	done  chan struct{}
}

func (a *app) Close() error {
	a.stop()
	a.closeGroup()
	<-a.done
	return a.Node.Close()
}

func (a *app) closeGroup() {
	if a.group != nil {
		a.group.Close()
	}
}

// play runs a test on a cluster in which all keys have started.
func play(t *testing.T, s setup, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, setup: s, calls: map[string]*callRecord{}, slow: map[string]time.Duration{}, sick: map[string]bool{}}
		w.causes = map[string]error{}
		w.broken = map[string]bool{}
		w.changed = make(chan struct{})
		for i := range 60 {
			w.keys = append(w.keys, fmt.Sprint("key-", i))
		}
		w.Cluster = nektontest.NewCluster(t, w.start, strings.Split("abcdefghijklmnop"[:s.members], "")...)
		w.OnCrash = func(a *app) { a.stop(); a.Kill(); <-a.done; a.closeGroup() }
		w.Delay(nektontest.Link{}, time.Millisecond, 3*time.Millisecond)
		defer func() {
			if t.Failed() {
				t.Log(&w.logs)
			}
		}()
		w.await("the first keys", lease.MaxTerm+ttl, w.allRun)
		w.count()
		test(w)
	})
}

func (w *world) start(c nekton.Config) (*app, error) {
	c.Name, _, _ = strings.Cut(c.Name, ".") // the host d.2 runs a member named d
	c.Voters, c.Logger = []string{"a", "b", "c"}, slog.New(slog.NewTextHandler(&w.logs, nil)).With("node", c.Name)
	if a := w.anyApp(); a != nil {
		c.Voters = a.VoterList().Names
	}
	switch c.Name {
	case "stray":
		c.Voters = []string{c.Name}
	case "typo":
		c.Voters = []string{"a", "B", "C"}
	}
	c.Timing = w.timing
	c.Check = func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.sick[c.Name] {
			return errors.New("disk full")
		}
		return nil
	}
	node, err := nekton.Start(c)
	if err != nil {
		return nil, err
	}
	alive, stop := context.WithCancel(context.Background())
	a := &app{Node: node, stop: stop, done: make(chan struct{})}
	s := w.setupOf(c.Name)
	isAgent := s.hasAgents && strings.Contains("abc", c.Name) || strings.Contains(s.spareAgents, c.Name)
	if !isAgent {
		config := Config{Name: Unnamed, Grace: s.grace, Zone: fmt.Sprint("zone-", c.Name[0]%3), CancelRequestsAfter: s.cancelRequestsAfter}
		a.group, err = Join(node, lease.New(node), config)
		if err != nil {
			return nil, err
		}
	}
	work := func(ctx context.Context, key string, token int64) error {
		return w.work(ctx, alive, c.Name, key, token)
	}
	go func() {
		defer close(a.done)
		switch {
		case isAgent:
			_ = Vote(alive, node, lease.New(node))
		case strings.Contains(s.routers, c.Name):
		case s.serves:
			_ = a.group.SetKeys(w.keys)
			_ = a.group.Serve(alive, work)
		default:
			_ = a.group.Run(context.Background(), w.keys, work)
		}
	}()
	return a, nil
}

func (w *world) setupOf(name string) setup {
	s := w.setup
	if s.adjust != nil {
		s.adjust(name, &s)
	}
	return s
}

func (w *world) anyApp() *app {
	if w.Cluster != nil {
		for _, a := range w.Running() {
			return a
		}
	}
	return nil
}

// begin checks and records the start of a call.
func (w *world) begin(member, key string, token int64) (returned func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last := w.calls[key]; last != nil {
		if last.returned.IsZero() {
			w.t.Errorf("%s starts on %s while it runs on %s", key, member, last.member)
		}
		mayKeepToken := w.setupOf(member).serves && last.member == member
		if token < last.token || token == last.token && !mayKeepToken {
			w.t.Errorf("%s starts on %s with token %d after %d", key, member, token, last.token)
		}
		if last.member != member {
			w.moves, w.handoff = w.moves+1, max(w.handoff, time.Since(last.returned))
		}
	}
	record := &callRecord{member: member, token: token}
	w.calls[key] = record
	return func() { w.locked(func() { record.returned = time.Now() }) }
}

func (w *world) work(ctx, alive context.Context, member, key string, token int64) error {
	returned := w.begin(member, key, token)
	defer returned()
	for ctx.Err() == nil {
		var isBroken bool
		var changed chan struct{}
		w.locked(func() { isBroken, changed = w.broken[key] || w.broken[member], w.changed })
		if isBroken {
			return errors.New("no such table")
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	if alive.Err() == nil {
		w.stops++
	}
	w.causes[key] = context.Cause(ctx)
	slow := w.slow[key]
	delete(w.slow, key)
	w.mu.Unlock()
	time.Sleep(max(slow, w.stopTime))
	return nil
}

// setBroken makes the calls of keys or members fail, also those that are running, or repairs them.
func (w *world) setBroken(isBroken bool, names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		w.broken[name] = isBroken
	}
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// keysOf returns the keys that run on a member, or on any if the name is empty.
func (w *world) keysOf(member string) (keys []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, key := range w.keys {
		if c := w.calls[key]; c != nil && c.returned.IsZero() && (member == "" || c.member == member) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *world) allRun() bool { return len(w.keysOf("")) == len(w.keys) }

// count returns the moves and stops since its previous call.
func (w *world) count() (moves, stops int) {
	w.locked(func() { moves, stops, w.moves, w.stops = w.moves, w.stops, 0, 0 })
	return moves, stops
}

func (w *world) expect(moves, stops int) {
	w.t.Helper()
	if m, s := w.count(); m != moves || stops >= 0 && s != stops {
		w.t.Errorf("%d keys have moved and %d were stopped, want %d and %d", m, s, moves, stops)
	}
}

func (w *world) await(what string, limit time.Duration, isDone func() bool) {
	w.t.Helper()
	testkit.Until(w.t, limit, 50*time.Millisecond, what, isDone)
}

func (w *world) expectLog(parts ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
lines:
	for line := range strings.Lines(w.logs.String()) {
		for _, part := range parts {
			if !strings.Contains(line, part) {
				continue lines
			}
		}
		return
	}
	w.t.Errorf("no log line has %q", parts)
}

func (w *world) group(name string) *Group { return w.Running()[name].group }

func (w *world) coordinator() string {
	hint, _ := w.anyApp().LeaseHint(Config{}.key("coordinator"))
	return hint.Holder
}
