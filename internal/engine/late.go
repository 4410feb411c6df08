package engine

import (
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// lateness tracks how late the timer fired, which tells a busy CPU from a bad network. The engine's lock guards it.
type lateness struct {
	late   [2]time.Duration // the worst of this minute, and of the one before
	minute time.Duration    // when this minute began
}

// WorstDelayLocked returns how late the timer fired at worst in the last one to two minutes.
func (e *Engine) WorstDelayLocked(now time.Duration) time.Duration {
	e.lateness.noteWaking(now, member.Never)
	return max(e.lateness.late[0], e.lateness.late[1])
}

func (h *lateness) noteWaking(now, due time.Duration) {
	if now >= h.minute+time.Minute {
		if h.late[1] = h.late[0]; now >= h.minute+2*time.Minute {
			h.late[1] = 0
		}
		h.late[0], h.minute = 0, now
	}
	if due != member.Never {
		h.late[0] = max(h.late[0], now-due)
	}
}
