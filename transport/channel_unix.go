//go:build unix

package transport

import "syscall"

// checkEndAfter is how long a connection must have been idle for a send to call isAtEnd. The check takes only one system call here, so
// every send makes it.
const checkEndAfter = 0

// isAtEnd reports whether the next read from the socket would fail. It does not wait, because Go's sockets are nonblocking.
func (m *messages) isAtEnd() (atEnd bool) {
	socket, ok := m.Conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return true
	}
	err = raw.Control(func(fd uintptr) {
		n, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
		atEnd = n <= 0 && err != syscall.EAGAIN && err != syscall.EINTR
	})
	return atEnd || err != nil
}
