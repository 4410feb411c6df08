package nekton

import (
	"slices"
	"sort"
	"time"
)

// rememberGone is how long members that failed or left are listed.
const rememberGone = 24 * time.Hour

// gone returns the members that failed or left, most recent first.
func (c *cluster) gone() []Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	gone := make([]Member, 0, len(c.departed)) // in JSON, nil would be null
	for _, r := range slices.Backward(c.departed) {
		gone = append(gone, *r.Member)
	}
	return gone
}

// forget applies the limits on members that failed or left, and returns how many remain. Each departure applies them too, so a
// periodic call is needed only to free memory in a quiet cluster.
func (c *cluster) forget() (remaining int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked()
	return len(c.departed)
}

// forgetLocked drops the oldest departures beyond maxGone and rememberGone.
func (c *cluster) forgetLocked() {
	for len(c.departed) > c.maxGone || len(c.departed) > 0 && time.Since(c.departed[0].Since) > rememberGone {
		delete(c.members, c.departed[0].Name)
		c.departed[0], c.departed = nil, c.departed[1:]
	}
}

// addDeparted lists the row of a member that has failed or left. It is called with the lock held.
func (c *cluster) addDeparted(r *row) {
	c.departed = slices.Insert(c.departed, c.departedBy(r.Since), r)
	c.forgetLocked()
}

// removeDeparted takes a row off that list, if it is on it. It is called with the lock held.
func (c *cluster) removeDeparted(r *row) {
	if r.State != Failed && r.State != Left {
		return
	}
	for i := c.departedBy(r.Since) - 1; i >= 0; i-- {
		if c.departed[i] == r {
			c.departed = slices.Delete(c.departed, i, i+1)
			return
		}
	}
}

// departedBy returns the number of listed departures up to and including time t.
func (c *cluster) departedBy(t time.Time) int {
	return sort.Search(len(c.departed), func(i int) bool { return c.departed[i].Since.After(t) })
}
