//go:build unix

package transport

import (
	"net"
	"syscall"
)

// sendToOne clears SO_BROADCAST, which package net sets. Otherwise a peer could announce a broadcast address as a
// member's, and each packet for that member would reach the whole subnet.
func sendToOne(conn *net.UDPConn) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_BROADCAST, 0) })
	}
}
