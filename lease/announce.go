package lease

import "errors"

// errExpired is the reason that the log gives for an ErrLost without a more specific cause.
var errExpired = errors.New("a quorum of voters did not renew it in time: network partition, voters down, or this process paused")

// announce has the node log, count and gossip that the candidate is the holder. Safety does not depend on the announcement. The
// caller calls end when the lease has ended, with the result of watch.
func (c *candidate) announce() (end func(lost error)) {
	withdraw := c.node.AnnounceLease(c.name, c.token)
	return func(lost error) {
		if lost == ErrLost {
			lost = errExpired
		}
		withdraw(lost)
	}
}
