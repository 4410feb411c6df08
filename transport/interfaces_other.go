//go:build !linux

package transport

import (
	"net"
	"net/netip"
)

// interfaceAddrs returns the addresses of the given interfaces by their index.
func interfaceAddrs(interfaces []net.Interface) map[int][]netip.Addr {
	addrs := map[int][]netip.Addr{}
	for _, in := range interfaces {
		found, _ := in.Addrs() // on an error, the interface has gone away since it was listed
		for _, a := range found {
			if prefix, ok := a.(*net.IPNet); ok {
				if ip, ok := netip.AddrFromSlice(prefix.IP); ok {
					addrs[in.Index] = append(addrs[in.Index], ip.Unmap())
				}
			}
		}
	}
	return addrs
}
