package shard

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const (
	// overdueAfter is how long a key may wait. It outlasts the default Grace with the move that follows, and the 30 s that Kubernetes gives a
	// pod to stop.
	overdueAfter = 40 * time.Second
	// listsOverdueAfter is how long lists may differ, so that members can poll them once a minute.
	listsOverdueAfter = 90 * time.Second

	// maxShown limits the bytes of a key or an error in a log line or report.
	maxShown = 200
)

// A sample is the state of a node's keys at one moment. It is immutable once takeSample has returned it.
type sample struct {
	group *Group
	self  string
	at    time.Time
	view  *view
	own   status
	stats Stats // read together with own

	runner    *runner             // nil outside Serve and Run
	failedRun *failedRun          // nil unless the latest Run has ended with a key's error
	list      *keyList            // the keys of runner or of failedRun, or nil
	shares    map[string][]string // the keys of list, by owner
	failures  map[string]failure
	holders   map[uint32]string // the members whose calls are stopping, by the key's hash
	laggard   string            // a member that has not acknowledged the roster, or empty
	lastOwner string            // if the placement is empty: the last member that a fault removed from it

	since, earlier map[condition]time.Time // when the conditions of this sample, and of the previous one, began

	running          int
	waits            []report.Wait
	absentVoters     []string
	overdueElsewhere time.Duration // a lower bound of the longest overdue wait of another member, or zero
}

// A condition is something that is timed across samples.
type condition struct {
	kind, name string
	version    uint64
}

func (g *Group) takeSample(previous *sample) *sample {
	s := &sample{group: g, self: g.node.Name(), at: time.Now(), since: map[condition]time.Time{}, earlier: previous.since}
	s.readGroup()
	s.readSessions()
	s.assignKeys(previous)
	s.findLastOwner(previous)

	s.checkOwners()
	s.checkMovedKeys()
	s.checkFailedRuns()
	s.checkLists()
	s.checkVoters()
	s.checkPeers()
	return s
}

func (s *sample) readGroup() {
	g := s.group
	s.failures = g.failures.recent(s.at)
	g.mu.Lock()
	defer g.mu.Unlock()
	s.view = g.view.Load()
	s.own = g.own
	s.stats = g.stats
	s.runner = g.runner.Load()
	s.failedRun = g.failedRun.Load()
	switch {
	case s.runner != nil:
		s.list = s.runner.wantedKeys.Load()
	case s.failedRun != nil:
		s.list = s.failedRun.list
	}
}

func (s *sample) readSessions() {
	s.holders = map[uint32]string{}
	for _, l := range s.view.Sessions {
		if l.Term.Session == s.own.Term.Session {
			continue
		}
		if !s.view.hasAcknowledged(l) {
			s.laggard = l.Name
		}
		for _, hash := range s.view.peers[l.Name].Busy {
			s.holders[hash] = l.Name
		}
	}
}

func (s *sample) assignKeys(previous *sample) {
	if s.list == previous.list && slices.Equal(s.view.Members, previous.view.Members) {
		s.shares = previous.shares
		return
	}
	s.shares = map[string][]string{}
	for _, key := range s.keys() {
		owner := s.view.placement.owner(key).Name
		s.shares[owner] = append(s.shares[owner], key)
	}
}

// findLastOwner tells a group whose members have all failed from one that was scaled to zero.
func (s *sample) findLastOwner(previous *sample) {
	isFirstRoster := previous.view.Number == 0 // its exclusions may be old
	if len(s.view.Members) > 0 || isFirstRoster {
		return
	}
	s.lastOwner = previous.lastOwner
	for name := range s.view.Excluded {
		if previous.view.Excluded[name] == "" {
			s.lastOwner = name
		}
	}
}

func (s *sample) offers() bool { return s.runner != nil || s.failedRun != nil }

func (s *sample) keys() []string {
	if s.list == nil {
		return nil
	}
	return s.list.sorted
}

// longestOverdue returns the zero Wait if none is overdue.
func (s *sample) longestOverdue() (longest report.Wait) {
	for _, w := range s.waits {
		if w.Overdue && w.For > longest.For {
			longest = w
		}
	}
	return longest
}

// age returns for how long a condition has held without interruption, given that it holds now.
func (s *sample) age(c condition) time.Duration {
	if began, ok := s.earlier[c]; ok {
		return s.at.Sub(began)
	}
	return 0
}

// hold carries a condition over to the next sample.
func (s *sample) hold(c condition) { s.since[c] = s.at.Add(-s.age(c)) }

// add counts keys toward the wait with the same cause and member. Overdue keys replace those that are not, so that a finding names no key
// that is merely moving.
func (s *sample) add(w report.Wait, keys ...string) {
	i := slices.IndexFunc(s.waits, func(old report.Wait) bool { return old.Cause == w.Cause && old.Member == w.Member })
	switch {
	case i < 0:
		i = len(s.waits)
		s.waits = append(s.waits, w)
	case w.Overdue == s.waits[i].Overdue:
	case w.Overdue:
		s.waits[i] = w
	default:
		return
	}
	sum := &s.waits[i]
	sum.Keys += len(keys)
	sum.For = max(sum.For, w.For)
	room := report.WaitExamples - len(sum.Examples)
	for _, key := range keys[:min(room, len(keys))] {
		sum.Examples = append(sum.Examples, logs.Cut(key, maxShown))
	}
}
