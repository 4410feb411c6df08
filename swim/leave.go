package swim

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/probe"
)

// A farewell is how far our departure has got. It rides on pings, and their acks say that it
// was heard.
type farewell struct {
	asked  []string // the members that we have told
	heard  int
	open   int // how many of them have not answered yet
	silent int // how many never answered, without those that refused
}

// enough is how many others have to hear that we go. They tell the rest.
const enough = 3

// Leave tells the others that we go. Departed says when they know.
func (c *Core) Leave(now time.Duration) {
	if c.hasLeft() {
		return
	}
	c.handleChanges(now, c.members.Leave(now))
	c.tellFarewell(now, 2*MaxIdleStreams)
}

// Departed reports how many members have heard that we go, and how many may be alive and have not.
// done is true when enough have heard it, or when no answers are open.
func (c *Core) Departed() (heard, missed int, done bool) {
	f := &c.farewell
	return f.heard, f.silent + f.open, c.hasLeft() && (f.heard >= enough || f.open == 0)
}

// tellFarewell tells some members that were not told yet. Our neighbours come first: their idle streams to us end soon, and they
// would all ask why.
func (c *Core) tellFarewell(now time.Duration, count int) {
	f := &c.farewell
	for i := 0; i < c.view.Live() && count > 0; i++ {
		if m := c.view.At(i - MaxIdleStreams); !slices.Contains(f.asked, m.Name) {
			f.asked = append(f.asked, m.Name)
			f.open++
			count--
			c.handleOutcome(now, c.probes.Ask(now, m, probe.Farewell))
		}
	}
}

// heardFarewell notes whether a member has answered our farewell.
func (c *Core) heardFarewell(now time.Duration, v probe.Verdict) {
	c.farewell.open--
	if !v.Alive && !v.Refused {
		c.farewell.silent++
	}
	if v.Alive {
		c.farewell.heard++
	} else if c.farewell.heard < enough {
		c.tellFarewell(now, 1)
	}
}
