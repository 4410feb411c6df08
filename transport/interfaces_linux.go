package transport

import (
	"encoding/binary"
	"net"
	"net/netip"
	"syscall"
)

// interfaceAddrs returns the addresses of the given interfaces by their index, as [net.Interface.Addrs] reports them. That method reads
// the host's whole table for each interface, which takes seconds on a Kubernetes node with thousands of addresses. This reads it once.
func interfaceAddrs(interfaces []net.Interface) map[int][]netip.Addr {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil
	}

	addrs := map[int][]netip.Addr{}
	for _, in := range interfaces {
		addrs[in.Index] = nil
	}
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		index := int(binary.NativeEndian.Uint32(m.Data[4:])) // syscall.IfAddrmsg.Index
		if _, isWanted := addrs[index]; !isWanted {
			continue
		}
		if ip := parseLocalAddr(&m); ip.IsValid() {
			addrs[index] = append(addrs[index], ip.Unmap())
		}
	}
	return addrs
}

// parseLocalAddr returns the host's own address in a message. On a point-to-point link that is IFA_LOCAL, and IFA_ADDRESS is the other end.
func parseLocalAddr(m *syscall.NetlinkMessage) (ip netip.Addr) {
	attributes, _ := syscall.ParseNetlinkRouteAttr(m) // a malformed message has no address
	for _, a := range attributes {
		if a.Attr.Type == syscall.IFA_LOCAL || a.Attr.Type == syscall.IFA_ADDRESS && !ip.IsValid() {
			ip, _ = netip.AddrFromSlice(a.Value)
		}
	}
	return ip
}
