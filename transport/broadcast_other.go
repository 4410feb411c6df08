//go:build !unix

package transport

import "net"

// sendToOne forbids sending to broadcast addresses on Unix. It does nothing on other systems, which set socket options differently.
func sendToOne(*net.UDPConn) {}
