//go:build !windows

package transport

import "syscall"

const (
	errReset     = syscall.ECONNRESET
	errRefused   = syscall.ECONNREFUSED
	errAborted   = syscall.EPIPE
	errNoSockets = syscall.EMFILE
	errNoBuffers = syscall.ENOBUFS
)

// isTooLong reports whether err means that a datagram was truncated. These systems return no such error; they fill the
// buffer.
func isTooLong(error) bool { return false }
