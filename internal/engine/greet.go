package engine

import (
	"context"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// greeting is how long a node that joins waits at most until we list it, and at most a quarter of the time of a stream:
// some programs have short ones, and a node of memberlist gives up after that time.
const greeting = 300 * time.Millisecond

// greet answers a node that joins on memberlist's wire when we list it, since programs count members as soon as they have
// joined. The answer then has the node itself, so that tables agree at once. It reports whether we list it.
func (e *Engine) greet(f, answer *swim.Frame) (listed bool) {
	if !e.cfg.Wire.Memberlist() || f.Kind != swim.FrameOpen || !f.Join {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(greeting, e.streams.Limits().Timeout/4))
	defer cancel()
	_ = e.Until(ctx, func(n *node.Node) bool { return listsAll(n, f.Rows) || !n.Core().Meeting() })
	e.input(func(_ time.Duration, n *node.Node) {
		*answer, listed = n.Core().Answer(f), listsAll(n, f.Rows)
	})
	return listed
}

// listsAll reports whether a node lists all live members of a table.
func listsAll(n *node.Node, table []repair.Row) bool {
	return !slices.ContainsFunc(table, func(r repair.Row) bool { return r.State.Live() && !n.Core().View().Get(r.Name).State.Live() })
}

// doubting is how long we wait for the answer of a node that has joined before we say nothing about it.
const doubting = 5 * time.Second

// doubt logs which nodes of a table do not answer. Mostly one of them has joined us, and others cannot reach it where it
// says.
func (e *Engine) doubt(table []repair.Row) {
	ctx, cancel := context.WithTimeout(context.Background(), doubting)
	defer cancel()
	if e.Until(ctx, func(n *node.Node) bool { return listsAll(n, table) || !n.Core().Meeting() }) != nil {
		return
	}
	e.mu.Lock()
	var silent []repair.Row
	for i := range table {
		// One that we hold gone has to hear that first, and refutes it.
		if table[i].State.Live() && e.node.Core().View().Get(table[i].Name).State == member.Unknown {
			silent = append(silent, table[i])
		}
	}
	e.mu.Unlock()
	for _, r := range silent {
		message := "nekton: a joining node does not respond at its advertised address; check that peers can reach it"
		if !member.Within(e.cfg.Networks, r.Addr.Addr()) {
			message = "nekton: a joining node advertises an address outside the allowed networks"
		}
		if e.pace.Due(message) {
			e.cfg.Logger.Warn(message, "node", r.Name, "addr", r.Addr)
		}
	}
}
