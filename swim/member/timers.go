package member

import "time"

// Extension: the timer cache. A zone that fails leaves thousands of suspects, and every input ends with the question which of their timers
// is next. The answer is kept until it can have changed, so that most inputs cost the same however many members are suspect.
type timers struct {
	isValid   bool
	due       time.Duration // the earliest timer
	first     *entry        // whose it is
	cutOff    bool          // the Table's exported fields, as they were when the cache was filled
	encrypted bool

	size     int               // the number of members for which timeouts were computed
	timeouts [][]time.Duration // SuspicionTimeout by expected and by actual confirmations
}

// timerOf returns when Expire has work to do for a suspect.
func (t *Table) timerOf(m *entry) time.Duration {
	end := t.deadline(m)
	return min(end, t.nextRecheck(m, end))
}

// cachedTimer is nextTimer. The caller can set CutOff and Encrypted without any call, so they are compared each time.
func (t *Table) cachedTimer() time.Duration {
	c := &t.timers
	if !c.isValid || c.cutOff != t.CutOff || c.encrypted != t.Encrypted {
		c.isValid = true
		c.due = Never
		c.first = nil
		c.cutOff = t.CutOff
		c.encrypted = t.Encrypted
		for _, m := range t.suspects {
			t.retime(m)
		}
	}
	return c.due
}

// retime must follow each change that can move the timer of one member.
func (t *Table) retime(m *entry) {
	c := &t.timers
	if !c.isValid || m.State != Suspect {
		return
	}
	due := t.timerOf(m)
	if due < c.due {
		c.due = due
		c.first = m
	} else if due > c.due && m == c.first {
		c.isValid = false // another suspect may be first now
	}
}

// retimeAll must accompany each change that can move the timers of several members.
func (t *Table) retimeAll() { t.timers.isValid = false }

// timeout is SuspicionTimeout for the current number of members, without computing its logarithms for each suspect.
func (t *Table) timeout(confirmations, k int) time.Duration {
	c := &t.timers
	if c.size != len(t.ring) {
		c.size = len(t.ring)
		c.timeouts = c.timeouts[:0]
	}
	k = max(k, 0)
	for expected := len(c.timeouts); expected <= k; expected++ {
		row := make([]time.Duration, expected+1)
		for actual := range row {
			row[actual] = t.cfg.SuspicionTimeout(c.size, actual, expected)
		}
		c.timeouts = append(c.timeouts, row)
	}
	return c.timeouts[k][min(confirmations, k)]
}
