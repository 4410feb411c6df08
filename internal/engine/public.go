package engine

import (
	"net/netip"
	"slices"
)

// IsPublic reports whether ip may be reachable from the internet. The carrier-grade NAT, benchmarking and reserved ranges count as private,
// because some clouds assign them to pods.
func IsPublic(ip netip.Addr) bool {
	ip = ip.Unmap()
	forPods := []netip.Prefix{
		netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10),
		netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 18}), 15),
		netip.PrefixFrom(netip.AddrFrom4([4]byte{240}), 4),
	}
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && !slices.ContainsFunc(forPods, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// refusesAsPublic reports whether this node accepts nothing from a host, because its address is public and no key keeps strangers out.
func (e *Engine) refusesAsPublic(host netip.Addr, mayBlock bool) bool {
	return e.cfg.AdmitsPublic != nil && IsPublic(host) && !e.cfg.Layer.Private() && !e.cfg.AdmitsPublic(mayBlock)
}
