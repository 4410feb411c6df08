package swim

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// Extension: acknowledged leave. SWIM disseminates a leave like any update (§3.2), so a process that exits at once is usually reported as
// failed. Here the leave is piggybacked on pings, whose acks say when the process can exit.
type leave struct {
	told    []string // the members that were pinged
	acked   int
	pending int
	silent  int // members that have neither acked nor refused a connection
}

// leaveAcks is the number of members that must ack a leave. They disseminate it to the rest.
const leaveAcks = 3

func (c *Core) hasLeft() bool { return c.view.Self().State == member.Left }

// Leave starts a graceful leave. Departed reports its progress.
func (c *Core) Leave(now time.Duration) {
	if !c.hasLeft() {
		c.handleChanges(now, c.members.Leave(now))
		c.announceLeave(now, 2*MaxIdleStreams)
	}
}

// Departed returns how many members have acked the leave, and how many may be alive and have not. done is true when enough have acked,
// or no ping is outstanding.
func (c *Core) Departed() (heard, missed int, done bool) {
	l := &c.leave
	return l.acked, l.silent + l.pending, c.hasLeft() && (l.acked >= leaveAcks || l.pending == 0)
}

// announceLeave pings up to count more members. The neighbors come first, since their idle connections are about to close.
func (c *Core) announceLeave(now time.Duration, count int) {
	l := &c.leave
	for i := 0; i < c.view.Live() && count > 0; i++ {
		if m := c.view.At(i - MaxIdleStreams); !slices.Contains(l.told, m.Name) {
			l.told, l.pending, count = append(l.told, m.Name), l.pending+1, count-1
			c.probeFor(now, m, probe.Farewell)
		}
	}
}

func (c *Core) noteLeaveResult(now time.Duration, v probe.Verdict) {
	c.leave.pending--
	if !v.Alive && !v.Refused {
		c.leave.silent++
	}
	if v.Alive {
		c.leave.acked++
	} else if c.leave.acked < leaveAcks {
		c.announceLeave(now, 1)
	}
}
