package swim

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Extension: settled lists, which member/settled.go explains.

// Settle is for the simulator. It makes a new core a member of a cluster that has been stable until now: see [member.Table.Settle].
func (c Extended) Settle(now time.Duration, with *member.Table) {
	c.noteInput(now)
	c.members.Settle(with)
	c.noteResponse(now)
	c.noteReached(now, "")
}
