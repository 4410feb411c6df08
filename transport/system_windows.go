package transport

import (
	"errors"
	"syscall"
)

// Winsock has error numbers of its own, which differ from those of package syscall.
const (
	errTooLong   syscall.Errno = 10040 // WSAEMSGSIZE: a datagram was longer than the buffer
	errReset     syscall.Errno = 10054 // WSAECONNRESET
	errRefused   syscall.Errno = 10061 // WSAECONNREFUSED
	errAborted   syscall.Errno = 10053 // WSAECONNABORTED: Unix reports this as a broken pipe
	errNoSockets syscall.Errno = 10024 // WSAEMFILE
	errNoBuffers syscall.Errno = 10055 // WSAENOBUFS
)

// isTooLong reports whether err means that a datagram was truncated.
func isTooLong(err error) bool { return errors.Is(err, errTooLong) }
