package sim

import (
	"time"

	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// A Passage is a packet, frame or connection attempt in transit between two nodes.
type Passage struct {
	From, To string
	Stream   bool          // TCP rather than UDP
	What     string        // a summary as in a trace; "connect" for a connection attempt
	Took     time.Duration // the transit time; zero if it is lost
	Lost     bool          // it is dropped; TCP retransmits it
	Refused  bool          // the connection attempt is refused
}

// A describer returns a human-readable summary of a TCP frame. It is separate from [Node], because a new method would break other
// implementations of that interface.
type describer interface{ DescribeFrame(frame []byte) string }

// Passages calls observe for everything that nodes send from now on, at the time of sending. It replaces any earlier observer.
func (c *Cluster) Passages(observe func(Passage)) {
	c.net.Observe = func(p network.Passage) {
		passage := Passage{
			From: p.From.Name, To: c.nameAt(p.To), Took: p.Took,
			Stream: p.What != network.Packets, Lost: p.Fate == network.Lost, Refused: p.Fate == network.Refused,
		}
		node := c.Node(p.From.Name)
		switch p.What {
		case network.Entry:
			passage.What = "connect"
		case network.Packets:
			passage.What = node.Describe(p.Data[0])
		default:
			if d, ok := node.(describer); ok {
				passage.What = d.DescribeFrame(p.Data[0])
			}
		}
		observe(passage)
	}
}

// A Condition is the state of a node's most recent process.
type Condition struct {
	Started  time.Duration
	Runs     bool
	Ended    string // the command that ended it: kill, poweroff or leave
	Paused   bool
	Leaving  bool // a graceful leave is in progress
	Isolated bool // it is isolated: no member responds
	Status   types.NodeStatus

	InMajority bool // what nekton.Node.InMajority returns
}

// Condition returns the state of the named node; ok is false if it was never started.
func (c *Cluster) Condition(name string) (now Condition, ok bool) {
	p := c.latest(name)
	if p == nil {
		return now, false
	}
	now = Condition{
		Started: p.started, Runs: p.runs(), Paused: p.runs() && p.pauses > 0, Leaving: p.runs() && p.leaveBegan != notYet,
		Isolated: p.runs() && p.isolated, Status: p.node.Status(), InMajority: p.runs() && p.inMajority,
	}
	if !now.Runs {
		now.Ended = p.endedBy
	}
	return now, true
}

// Names returns the names of all nodes, in order of first use.
func (c *Cluster) Names() []string { return append([]string(nil), c.names...) }
