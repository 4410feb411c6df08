package sim

import (
	"time"

	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// A Passage is something on its way from one node to another.
type Passage struct {
	From, To string
	Stream   bool          // it goes on a stream, and not as a datagram
	What     string        // what it says, in the words of a trace; "connect" if it opens a stream
	Took     time.Duration // how long it is going to take; zero if it gets lost
	Lost     bool          // it does not arrive; on a stream, it is sent again
	Refused  bool          // connect: nobody accepts it
}

// A describer also says what is in a frame of a stream, for people. It stands beside [Node], since programs may
// have nodes of their own.
type describer interface{ DescribeFrame(frame []byte) string }

// Passages calls observe for everything that nodes send, when it sets out, from now on. There is one observer.
func (c *Cluster) Passages(observe func(Passage)) {
	c.net.Observe = func(p network.Passage) {
		told := Passage{
			From: p.From.Name, To: c.nameAt(p.To), Took: p.Took,
			Stream: p.What != network.Packets, Lost: p.Fate == network.Lost, Refused: p.Fate == network.Refused,
		}
		node := c.Node(p.From.Name)
		switch p.What {
		case network.Entry:
			told.What = "connect"
		case network.Packets:
			told.What = node.Describe(p.Data[0])
		default:
			if d, ok := node.(describer); ok {
				told.What = d.DescribeFrame(p.Data[0])
			}
		}
		observe(told)
	}
}

// A Condition is how the latest process of a node is.
type Condition struct {
	Started time.Duration
	Runs    bool
	Ended   string // how it has ended: kill, poweroff or leave
	Paused  bool
	Leaving bool // it says goodbye
	CutOff  bool // it hears nobody
	Status  types.NodeStatus

	InMajority bool // what nekton.Node.InMajority returns
}

// Condition returns how a node is; ok is false if it was never started.
func (c *Cluster) Condition(name string) (now Condition, ok bool) {
	p := c.latest(name)
	if p == nil {
		return now, false
	}
	now = Condition{
		Started: p.started, Runs: p.runs(), Paused: p.runs() && p.pauses > 0, Leaving: p.runs() && p.leaving != notYet,
		CutOff: p.runs() && p.alone, Status: p.node.Status(), InMajority: p.runs() && p.inMajority,
	}
	if !now.Runs {
		now.Ended = p.end
	}
	return now, true
}

// Names are those of all nodes, in the order in which lines have first used them.
func (c *Cluster) Names() []string { return append([]string(nil), c.names...) }
