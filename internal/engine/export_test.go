package engine

import (
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

// BeLate gives the node an input that comes some time after it was due, which cannot happen in virtual time.
func (e *Engine) BeLate(by time.Duration) {
	e.Do(func(now time.Duration, _ *node.Node) { e.delays.due = now - by })
}
