package nekton

import (
	"context"
	"log/slog"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// log writes a log record. It does not block, and may be called with locks held.
func (n *Node) log(level slog.Level, message string, facts ...any) {
	n.config.Logger.Log(context.Background(), level, "nekton: "+message, facts...)
}

// Logger returns the node's logger, for packages that build on the node. It writes to [Config.Logger] through the node's queue, so it
// never blocks. The handler gets the values of the caller's context, and the attributes as they were at the call: maps and slices are
// copied, and a value that contains a pointer is formatted at once.
func (n *Node) Logger() *slog.Logger { return logs.Snapshots(n.config.Logger) }

// The functions of this file run under the engine's lock. They only count a change or queue its record: the goroutine of the log queue
// formats and writes it.

// logMember logs that a peer has joined, left or failed, if it has.
func (n *Node) logMember(wasLive bool, m Member) {
	switch {
	case m.Name == n.name || wasLive == living(m):
	case living(m):
		n.changes.Info("nekton: member joined", m.Name, "member", m.Name, "addr", m.Addr)
	case m.State == Left:
		n.changes.Info("nekton: member left", m.Name, "member", m.Name, "addr", m.Addr)
	default:
		n.changes.Info("nekton: member failed", m.Name, "member", m.Name, "addr", m.Addr, "reason", failureReason{m.Why, n.name})
	}
}

// logRestart logs that a new process has replaced a member that this node still listed.
func (n *Node) logRestart(e node.Event) {
	m := e.Change.Member
	n.changes.Info("nekton: member restarted", m.Name, "member", m.Name, "addr", m.Addr, "graceful", e.Left)
}

// logQuorum logs a change of quorum. It is called before the change is recorded. A node that shuts down does not log the loss.
func (n *Node) logQuorum(us *node.Node) {
	has := us.Quorum.InQuorum()
	if has == n.InMajority() || !us.IsOpen() {
		return
	}
	alive, missing := votersOf(us)
	if has {
		n.changes.Info("nekton: quorum gained", n.name, "alive", alive, "missing", missing)
	} else {
		n.changes.Info("nekton: quorum lost", n.name, "alive", alive, "missing", missing)
	}
}

// A failureReason is the text of a Why, formatted only when it is written.
type failureReason struct {
	why      *report.Why
	observer string
}

func (r failureReason) String() string       { return r.why.Describe(r.observer) }
func (r failureReason) LogValue() slog.Value { return slog.StringValue(r.String()) }

// votersOf returns the sorted names of the voters that count for a node, and of the others.
func votersOf(us *node.Node) (alive, missing []string) {
	alive, missing = []string{}, []string{} // in JSON, nil would be null
	for _, name := range us.Voting.List() {
		if us.Quorum.Votes(types.NodeId(name)) {
			alive = append(alive, name)
		} else {
			missing = append(missing, name)
		}
	}
	return alive, missing
}
