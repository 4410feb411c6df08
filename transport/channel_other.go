//go:build !unix

package transport

import (
	"errors"
	"os"
	"time"
)

// checkEndAfter is how long a connection must have been idle for a send to call isAtEnd. The check takes a millisecond here, so a burst of
// sends skips it.
const checkEndAfter = 5 * time.Millisecond

// isAtEnd reports whether the next read from the socket would fail.
func (m *messages) isAtEnd() bool {
	_ = m.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := m.in.Peek(1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
