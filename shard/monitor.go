package shard

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/groups"
	"github.com/nekton-go/nekton/report"
)

// sampleEvery is how often a monitor looks at the keys.
const sampleEvery = time.Second

// A monitor finds the keys that do not run, for the node's log, metrics and reports. It gossips only whether a wait is overdue, and the
// member's outcome.
type monitor struct {
	group   *Group
	overdue atomic.Int64 // the longest overdue wait, as a time.Duration

	mu     sync.Mutex // guards latest; taken before all other locks of the package
	latest *sample
}

// monitorKeys runs the group's monitor until the group ends.
func (g *Group) monitorKeys() {
	m := &monitor{group: g, latest: &sample{view: &view{}}}
	list := groups.Of(g.node.AttachPoint())
	list.Add(m)
	defer list.Remove(m)
	for pause(g.ctx, sampleEvery) {
		s := m.sample()
		longest := s.longestOverdue()
		m.overdue.Store(int64(max(longest.For, s.overdueElsewhere)))
		if o := s.outcome(); o != s.own.Outcome || longest.Overdue != s.own.Overdue {
			g.publish(func(own *status) {
				own.Outcome = o
				own.Overdue = longest.Overdue
			})
		}
		if longest.Overdue && g.pace.Due("waiting") {
			g.log.Warn("nekton: shard keys do not run", "cause", longest.Cause, "member", longest.Member, "waiting", longest.String())
		}
	}
}

func (m *monitor) sample() *sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latest = m.group.takeSample(m.latest)
	return m.latest
}

// Overdue is part of [groups.Group].
func (m *monitor) Overdue() (string, time.Duration) {
	return m.group.config.Name, time.Duration(m.overdue.Load())
}

// Describe is part of [groups.Group].
func (m *monitor) Describe(q report.Question) report.ShardView {
	s := m.sample()
	d := report.ShardView{
		Group:        m.group.config.Name,
		Roster:       s.view.Number,
		Excluded:     maps.Clone(s.view.Excluded),
		Offers:       s.offers(),
		Draining:     s.own.Draining,
		Keys:         len(s.keys()),
		Owned:        len(s.shares[s.self]),
		Running:      s.running,
		AbsentVoters: slices.Clone(s.absentVoters),
	}
	for _, placed := range s.view.placement.members {
		d.Placed = append(d.Placed, placed.Name)
	}
	for _, w := range s.waits {
		w.Examples = slices.Clone(w.Examples)
		d.Waits = append(d.Waits, w)
	}
	if q.Stranger {
		redact(&d)
	} else if q.Key != "" {
		d.Key = s.keyState(q.Key)
	}
	return d
}

// redact removes the application's own text: key names and errors.
func redact(d *report.ShardView) {
	for name := range d.Excluded {
		d.Excluded[name] = ""
	}
	for i := range d.Waits {
		d.Waits[i].Examples = nil
		d.Waits[i].Detail = ""
	}
}
