package engine

import (
	"errors"
	"io"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/transport"
)

// watchIdle waits for the end of an idle connection, and reports it to the node. seq is the sequence number of its ping. The previous
// connection in the same slot is closed.
func (e *Engine) watchIdle(s *transport.Stream, slot int, seq uint32) {
	e.mu.Lock()
	before := e.idle[slot]
	e.idle[slot] = s.Conn()
	e.mu.Unlock()
	if before != nil {
		_ = before.Close()
	}
	byFIN := errors.Is(s.Wait(), io.EOF)
	e.input(func(now time.Duration, n *node.Node) { n.StreamEnded(now, seq, byFIN) })
}
