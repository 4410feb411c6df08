package logs

import (
	"fmt"
	"maps"
)

// Conditions decides when to log lasting conditions that are checked in rounds: when one begins and when its attributes change, but
// at most once a minute. The zero value is ready for use by one goroutine.
type Conditions struct {
	pace   Pace
	logged map[string]string // the attributes, by message
	holds  map[string]bool   // in this round
}

// Due notes that a condition holds in this round, and reports whether to log it.
func (c *Conditions) Due(message string, attrs ...any) bool {
	if c.logged == nil {
		c.logged, c.holds = map[string]string{}, map[string]bool{}
	}
	c.holds[message] = true
	text := fmt.Sprint(attrs...)
	if last, logged := c.logged[message]; logged && last == text || !c.pace.Due(message) {
		return false
	}
	c.logged[message] = text
	return true
}

// EndRound forgets the conditions that did not hold in this round, so that they are logged again if they return.
func (c *Conditions) EndRound() {
	maps.DeleteFunc(c.logged, func(message, _ string) bool { return !c.holds[message] })
	clear(c.holds)
}
