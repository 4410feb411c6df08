package member

import "time"

// Extension: the timer cache. A zone that fails leaves thousands of suspects, and the earliest of their timers is needed after every input.
// It is cached until it can have changed, so that most inputs cost the same however many members are suspect.
type timers struct {
	isValid   bool
	due       time.Duration // the earliest timer
	first     *entry        // the suspect that has the earliest timer
	isolated  bool          // Table.Isolated when the cache was filled
	congested bool          // Table.Congested when the cache was filled
	encrypted bool          // Table.Encrypted when the cache was filled

	size     int               // the number of members for which timeouts were computed
	timeouts [][]time.Duration // SuspicionTimeout by expected and by actual confirmations
}

// timerOf returns when Expire has work to do for a suspect.
func (t *Table) timerOf(m *entry) time.Duration {
	end := t.deadline(m)
	return min(end, t.nextRecheck(m, end))
}

// cachedTimer returns the earliest timer of all suspects. The caller can assign Isolated, Congested and Encrypted directly, so they are
// compared on each call.
func (t *Table) cachedTimer() time.Duration {
	c := &t.timers
	if !c.isValid || c.isolated != t.Isolated || c.congested != t.Congested || c.encrypted != t.Encrypted {
		c.isValid = true
		c.due = Never
		c.first = nil
		c.isolated = t.Isolated
		c.congested = t.Congested
		c.encrypted = t.Encrypted
		for _, m := range t.suspects {
			t.retime(m)
		}
	}
	return c.due
}

// retime updates the cache for one member. It must be called after each change that can move that member's timer.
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

// retimeAll invalidates the cache. It must be called with each change that can move the timers of several members.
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
