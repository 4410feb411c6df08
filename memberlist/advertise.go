package memberlist

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/transport"
)

// This file chooses the advertised address as hashicorp/memberlist does, because peers refuse a member that returns at another address.

// namesHost reports whether an AdvertiseAddr is set. memberlist accepts a wildcard, which single nodes without a private address pass.
func namesHost(addr string) bool { return addr != "" && !net.ParseIP(addr).IsUnspecified() }

// needsPrivateAddr reports whether memberlist fails with these settings on a host without a private address.
func needsPrivateAddr(bindAddr, advertiseAddr string) bool {
	return bindAddr == "0.0.0.0" && advertiseAddr == ""
}

// advertise returns the address to advertise for a socket that was opened for bindAddr. The error may be a [noPrivateAddrError].
func advertise(socket *transport.Socket, bindAddr, ip string, port int) (netip.AddrPort, error) {
	bound := socket.LocalAddr()
	if namesHost(ip) {
		return transport.Advertise(context.Background(), nil, bound, net.JoinHostPort(ip, strconv.Itoa(port)))
	}
	at, err := transport.Advertise(context.Background(), nil, bound, "", farAway())
	if err != nil || !bound.Addr().IsUnspecified() {
		return at, err
	}

	private := privateAddr()
	chosen := cmp.Or(private, at.Addr())
	at = netip.AddrPortFrom(netip.AddrFrom16(chosen.As16()), at.Port()) // memberlist uses the 16-byte form here, and the forms must match
	if !private.IsValid() && needsPrivateAddr(bindAddr, ip) {
		return netip.AddrPort{}, noPrivateAddrError{at}
	}
	return at, nil
}

// A noPrivateAddrError keeps a node with default settings from admitting the whole internet.
type noPrivateAddrError struct{ fallback netip.AddrPort }

func (noPrivateAddrError) Error() string {
	return "no private IP address found; set SecretKey, or set AdvertiseAddr to admit any host that reaches this one"
}

// fallbackAddr returns an address for a node that is safe despite a [noPrivateAddrError]. Either it requires a key, or the host has no
// public address, and the default transport will refuse public peers.
func (c *Config) fallbackAddr(err error) (at netip.AddrPort, ok bool) {
	var e noPrivateAddrError
	if !errors.As(err, &e) {
		return at, false
	}
	requiresKey := c.EncryptionEnabled() && c.GossipVerifyIncoming
	return e.fallback, requiresKey || c.Transport == nil && !engine.IsPublic(e.fallback.Addr())
}

// admitsPublic returns engine.Config.AdmitsPublic for a node that begins at an address. A host without any network may get a public address
// later, with which the node would not have started.
func (c *Config) admitsPublic(at netip.AddrPort) func(bool) bool {
	if c.Transport == nil && needsPrivateAddr(c.BindAddr, c.AdvertiseAddr) && !at.Addr().IsGlobalUnicast() {
		return func(bool) bool { return false }
	}
	return nil
}

// privateAddr returns the host's private address, or zero. It prefers the default route's interface, then IPv4, and then the largest
// network.
func privateAddr() netip.Addr {
	interfaces, _ := net.Interfaces() // on an error, the host is not known to have one
	var candidates []netip.Prefix
	if in := defaultInterface(interfaces); in != nil {
		candidates = privateSubnets(in.Addrs)
	}
	if len(candidates) == 0 {
		// Package net reads all of the host's addresses for each interface, and far fewer interfaces are down than up.
		candidates = privateSubnets(net.InterfaceAddrs)
		for _, in := range interfaces {
			if in.Flags&net.FlagUp == 0 {
				candidates = withoutEach(candidates, privateSubnets(in.Addrs))
			}
		}
	}
	if len(candidates) == 0 {
		return netip.Addr{}
	}
	return slices.MinFunc(candidates, func(a, b netip.Prefix) int {
		return cmp.Or(a.Addr().BitLen()-b.Addr().BitLen(), a.Bits()-b.Bits())
	}).Addr()
}

// withoutEach removes one occurrence of each of some subnets, since a standby interface can have the address of an active one.
func withoutEach(subnets, unwanted []netip.Prefix) []netip.Prefix {
	for _, p := range unwanted {
		if i := slices.Index(subnets, p); i >= 0 {
			subnets = slices.Delete(subnets, i, i+1)
		}
	}
	return subnets
}

// privateSubnets returns the private ones of some addresses, each with the length of its subnet.
func privateSubnets(list func() ([]net.Addr, error)) (private []netip.Prefix) {
	// memberlist takes the forwardable ranges of RFC 6890, but has a shorter prefix for 2001::/23.
	wanted := parseRanges("10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 " +
		"64:ff9b::/96 100::/64 2001::/16 2002::/16 fc00::/7")
	excepted := parseRanges("2001:10::/28 2001:db8::/32")

	addrs, _ := list()
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		covers := func(r netip.Prefix) bool { return r.Bits() <= p.Bits() && r.Contains(p.Addr()) }
		if err == nil && slices.ContainsFunc(wanted, covers) && !slices.ContainsFunc(excepted, covers) {
			private = append(private, p)
		}
	}
	return private
}

func parseRanges(list string) (ranges []netip.Prefix) {
	for text := range strings.FieldsSeq(list) {
		ranges = append(ranges, netip.MustParsePrefix(text))
	}
	return ranges
}

// defaultInterface returns the interface of the first default route for IPv4 that has a gateway, or nil.
func defaultInterface(interfaces []net.Interface) *net.Interface {
	table, err := os.ReadFile("/proc/net/route")
	if err != nil { // only Linux has that file
		return interfaceToward(farAway(), interfaces)
	}
	const device, gateway, mask, zero = 0, 2, 7, "00000000"
	for route := range strings.SplitSeq(string(table), "\n") {
		if columns := strings.Fields(route); len(columns) > mask && columns[mask] == zero && columns[gateway] != zero {
			in, _ := net.InterfaceByName(columns[device])
			return in
		}
	}
	return nil
}

// interfaceToward returns the interface with the address from which the host would send to a destination, or nil. It sends nothing.
func interfaceToward(to netip.AddrPort, interfaces []net.Interface) *net.Interface {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return nil
	}
	defer conn.Close()

	isSource := func(a net.Addr) bool {
		return strings.HasPrefix(a.String(), transport.AddrOf(conn.LocalAddr()).Addr().String()+"/")
	}
	for _, in := range interfaces {
		if addrs, _ := in.Addrs(); slices.ContainsFunc(addrs, isSource) {
			return &in
		}
	}
	return nil
}

// farAway returns an address that is reserved for documentation, so that only the default route matches it.
func farAway() netip.AddrPort { return netip.MustParseAddrPort("192.0.2.1:9") }
