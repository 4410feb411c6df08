package engine

import "github.com/nekton-go/nekton/transport"

// IsProxied reports whether a connection comes from a loopback address but was made to another address of this host. That is how the
// sidecar proxy of a service mesh delivers connections of remote clients; Istio's connects from 127.0.0.6 to the pod's address.
func IsProxied(s *transport.Stream) bool {
	return s.Peer().Addr().IsLoopback() && !transport.AddrOf(s.Conn().LocalAddr()).Addr().IsLoopback()
}

// rejectNetwork counts a connection from outside Config.Networks. If a sidecar is the cause, no member can connect, so that is logged
// even if other rejections were logged before.
func (e *Engine) rejectNetwork(s *transport.Stream) {
	const message = "nekton: rejected a TCP connection that seems to come through a sidecar proxy, whose address is not in Config.Networks"
	e.reject(reasonNetwork, s.Peer())
	if IsProxied(s) && e.pace.Due(message) {
		e.cfg.Logger.Warn(message, "sidecar", s.Peer().Addr(), "remedy", "exclude this port from the service mesh, "+
			"or add the sidecar's address to Config.Networks, which then admits TCP connections from anywhere")
	}
}
