package transport

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestASocketListensAgainOnItsPort(t *testing.T) {
	s, err := Listen(t.Context(), nil, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	kept := s.tcp.(*keptListener)
	lost, _ := kept.state()
	_ = lost.Close()
	for range lostAfter {
		_, err = kept.Accept()
	}
	if !errors.Is(err, ErrListenerLost) {
		t.Fatalf("Accept returns %v, want ErrListenerLost", err)
	}
	conn, err := net.Dial("tcp", s.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := s.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.Close()
}

// A failingListener returns one error from Accept, and another from Close.
type failingListener struct {
	acceptErr, closeErr error
	closed              bool
}

func (l *failingListener) Addr() net.Addr            { return nil }
func (l *failingListener) Accept() (net.Conn, error) { return nil, l.acceptErr }

func (l *failingListener) Close() error {
	l.closed = true
	return l.closeErr
}

// acceptTimes returns the last error of so many calls of Accept.
func acceptTimes(l net.Listener, calls int) (err error) {
	for range calls {
		_, err = l.Accept()
	}
	return err
}

// A lack of file descriptors is no fault of the listener.
func TestOnlyConsecutiveFailuresReplaceAListener(t *testing.T) {
	first := &failingListener{}
	l := KeepListening(first, func() (net.Listener, error) { return &failingListener{}, nil })
	for _, interruption := range []error{nil, syscall.EMFILE} {
		first.acceptErr = syscall.EINVAL
		testkit.Expect(t, "lost after too few failures", errors.Is(acceptTimes(l, lostAfter-1), ErrListenerLost), false)
		first.acceptErr = interruption
		expectError(t, "the call in between", acceptTimes(l, 1), interruption)
	}
	first.acceptErr = syscall.EINVAL
	expectError(t, "enough failures", acceptTimes(l, lostAfter), ErrListenerLost)
	testkit.Expect(t, "the lost listener is closed", first.closed, true)
	expectError(t, "the next call", acceptTimes(l, 1), nil)
}

func TestAKeptListenerReportsWhyItCannotReopenOrClose(t *testing.T) {
	lost := &failingListener{acceptErr: syscall.EINVAL, closeErr: syscall.EIO}
	l := KeepListening(lost, func() (net.Listener, error) { return nil, syscall.EADDRINUSE })
	expectError(t, "Accept", acceptTimes(l, lostAfter), syscall.EADDRINUSE)
	expectError(t, "Close", l.Close(), syscall.EIO)
	expectError(t, "Accept after Close", acceptTimes(l, 1), net.ErrClosed)
}

func TestCloseDuringAReopenClosesTheNewListener(t *testing.T) {
	var l net.Listener
	second := &failingListener{}
	l = KeepListening(&failingListener{acceptErr: syscall.EINVAL}, func() (net.Listener, error) { return second, l.Close() })
	expectError(t, "Accept", acceptTimes(l, lostAfter), net.ErrClosed)
	testkit.Expect(t, "the new listener is closed", second.closed, true)
}

func TestASocketReportsALackOfDescriptors(t *testing.T) {
	s := listen(t, "127.0.0.1:0")
	defer s.tcp.Close()
	failing := &failingListener{acceptErr: syscall.EMFILE}
	s.tcp = failing
	s.OnExhausted(func() { failing.acceptErr = nil })
	defer context.AfterFunc(within(t), func() { s.Close() })()
	_, err := s.Accept()
	expectError(t, "Accept, once the callback has freed descriptors", err, nil)
	testkit.Expect(t, "StreamsFailed", s.Stats().StreamsFailed, 1)
	expectError(t, "Failure", s.Stats().Failure, syscall.EMFILE)
}
