//go:build !unix

package transport

import "net"

// sendToOne does nothing on systems other than Unix, which set socket options differently.
func sendToOne(*net.UDPConn) {}
