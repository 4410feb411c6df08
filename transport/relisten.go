package transport

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
)

// ErrListenerLost is wrapped by [Stats.Failure] when the TCP listener has stopped working, for example because an operator has
// destroyed the socket. The transport then listens again.
var ErrListenerLost = errors.New("the TCP listener was lost")

// lostAfter is how many calls of Accept in a row have to fail before a listener counts as lost. Single errors may concern one
// connection only.
const lostAfter = 10

// IsExhausted reports whether an error means that the process or the host lacks file descriptors or memory for a connection.
func IsExhausted(err error) bool {
	for _, sign := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, errNoSockets, errNoBuffers} {
		if errors.Is(err, sign) {
			return true
		}
	}
	return false
}

// KeepListening returns a listener that replaces l with the result of reopen whenever l is lost. Its Accept returns every error, so the
// caller has to pause and retry until it gets [net.ErrClosed]. Accept returns that error after Close, or if reopen returns it. Only one
// goroutine may call Accept.
func KeepListening(l net.Listener, reopen func() (net.Listener, error)) net.Listener {
	return &keptListener{addr: l.Addr(), reopen: reopen, current: l}
}

type keptListener struct {
	addr     net.Addr
	reopen   func() (net.Listener, error)
	failures int // consecutive failures of Accept

	mu      sync.Mutex // guards what follows
	current net.Listener
	closed  bool
}

func (k *keptListener) Addr() net.Addr { return k.addr }

func (k *keptListener) Accept() (net.Conn, error) {
	l, _ := k.state()
	conn, err := l.Accept()
	if err == nil || IsExhausted(err) {
		k.failures = 0
		return conn, err
	}
	if _, closed := k.state(); closed {
		return nil, net.ErrClosed
	}
	k.failures++
	if k.failures < lostAfter {
		return nil, errors.New(err.Error()) // not wrapped: net.ErrClosed would end the caller's loop
	}
	_ = l.Close() // to free the port
	return nil, k.replace(err)
}

// replace listens again, and returns the error that reports the loss.
func (k *keptListener) replace(cause error) error {
	l, err := k.reopen()
	if err != nil {
		return fmt.Errorf("%w, and listening again has failed: %w", ErrListenerLost, err)
	}
	k.mu.Lock()
	k.current = l
	k.failures = 0
	closed := k.closed
	k.mu.Unlock()
	if closed {
		_ = l.Close()
		return net.ErrClosed
	}
	return fmt.Errorf("%w, and has been reopened: %v", ErrListenerLost, cause)
}

func (k *keptListener) state() (current net.Listener, closed bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.current, k.closed
}

func (k *keptListener) Close() error {
	k.mu.Lock()
	k.closed = true
	l := k.current
	k.mu.Unlock()
	if err := l.Close(); !errors.Is(err, net.ErrClosed) { // a lost listener is already closed
		return err
	}
	return nil
}
