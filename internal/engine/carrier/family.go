package carrier

import (
	"net/netip"
	"slices"
)

// Served returns those addresses of a node's own name that its listener at bound can serve. Resolvers list IPv6 first, also for a socket
// that has only IPv4. If the name has no such address, Served returns all, since a proxy may translate between the families.
func Served(addrs []netip.AddrPort, bound netip.AddrPort) []netip.AddrPort {
	if bound.Addr() == netip.IPv6Unspecified() { // it serves both families
		return addrs
	}
	served := slices.DeleteFunc(slices.Clone(addrs), func(at netip.AddrPort) bool { return at.Addr().Is4() != bound.Addr().Is4() })
	if len(served) == 0 {
		return addrs
	}
	return served
}
