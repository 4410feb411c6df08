package monitor

import (
	"log/slog"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
)

// A Membership logs and counts the changes of a member list. The engine's lock guards it. It only queues records: the goroutine of the
// log queue formats and writes them.
type Membership struct {
	self    string
	changes *logs.Summarizer

	joined, failed, left uint64
}

// NewMembership returns the Membership of the node named self.
func NewMembership(self string, changes *logs.Summarizer) *Membership {
	return &Membership{self: self, changes: changes}
}

// NoteState records that a member has joined, left or failed, if it has. The node's own changes are counted, but not logged.
func (l *Membership) NoteState(wasLive bool, m member.Claim, why *report.Why) {
	if wasLive == m.State.Live() {
		return
	}
	l.count(m.State)
	switch {
	case m.Name == l.self:
	case m.State.Live():
		l.changes.Info("nekton: member joined", m.Name, "member", m.Name, "addr", m.Addr)
	case m.State == member.Left:
		l.changes.Info("nekton: member left", m.Name, "member", m.Name, "addr", m.Addr)
	default:
		l.changes.Info("nekton: member failed", m.Name, "member", m.Name, "addr", m.Addr, "reason", failureReason{why, l.self})
	}
}

// NoteRestart records that a new process has replaced a member that was still listed. That counts as a departure and a join.
func (l *Membership) NoteRestart(m member.Claim, graceful bool) {
	if graceful {
		l.count(member.Left)
	} else {
		l.count(member.Dead)
	}
	l.count(member.Alive)
	l.changes.Info("nekton: member restarted", m.Name, "member", m.Name, "addr", m.Addr, "graceful", graceful)
}

func (l *Membership) count(entered member.State) {
	switch entered {
	case member.Dead:
		l.failed++
	case member.Left:
		l.left++
	default:
		l.joined++
	}
}

// A failureReason is the text of a Why, formatted only when it is written.
type failureReason struct {
	why      *report.Why
	observer string
}

func (r failureReason) String() string       { return r.why.Describe(r.observer) }
func (r failureReason) LogValue() slog.Value { return slog.StringValue(r.String()) }
