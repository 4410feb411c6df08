package transport

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// An AddrError reports an address that cannot be used. Nothing was bound or sent.
type AddrError struct {
	Addr    string // the address as given
	Problem string // what is wrong with it
	Err     error  // the underlying error, or nil
}

const (
	notHostPort  = `want "host:port", or "[host]:port" for IPv6`
	badPort      = "invalid port"
	noHost       = "missing host"
	badIP        = "invalid IP address"
	unknownHost  = "cannot resolve host name"
	unspecified  = "want a specific IP address, not a wildcard"
	cannotListen = "cannot listen"
)

// Error returns a message with the address, the problem and the underlying error.
func (e *AddrError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("transport: address %q: %s: %v", e.Addr, e.Problem, e.Err)
	}
	return fmt.Sprintf("transport: address %q: %s", e.Addr, e.Problem)
}

// Unwrap returns the underlying error, so that errors.Is can match, for example, syscall.EADDRINUSE. On Windows,
// sockets use different error numbers.
func (e *AddrError) Unwrap() error { return e.Err }

// A Resolver resolves host names. [net.Resolver] implements it.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// ParseAddr parses "host:port". The host is an IP address or a name. IPv6 addresses are written in brackets, and keep
// their zone. A name is resolved with r within ctx, and its first address is used; a nil r means [net.DefaultResolver].
// The port is a number, and may be 0.
//
// Errors are of type *[AddrError]. ParseAddr never blocks for an IP address.
func ParseAddr(ctx context.Context, r Resolver, s string) (netip.AddrPort, error) {
	addrs, err := parseAddrs(ctx, r, s)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return addrs[0], nil
}

// Resolve parses a peer's address like [ParseAddr], but returns all addresses of the name, in the resolver's order and
// without duplicates. Port 0 is an error, because it cannot be dialed.
func Resolve(ctx context.Context, r Resolver, s string) ([]netip.AddrPort, error) {
	addrs, err := parseAddrs(ctx, r, s)
	if err != nil {
		return nil, err
	}
	if addrs[0].Port() == 0 {
		return nil, &AddrError{Addr: s, Problem: badPort}
	}
	return addrs, nil
}

// parseAddrs returns at least one address or an error.
func parseAddrs(ctx context.Context, r Resolver, s string) ([]netip.AddrPort, error) {
	host, port, err := splitHostPort(s)
	if err != nil {
		return nil, err
	}
	if host == "" {
		return nil, &AddrError{Addr: s, Problem: noHost}
	}
	ips, err := lookUp(ctx, r, s, host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		addrs[i] = netip.AddrPortFrom(ip, port)
	}
	return addrs, nil
}

// parseListenAddr is like [ParseAddr], but allows an empty host, for which it returns the zero IP address.
func parseListenAddr(ctx context.Context, r Resolver, s string) (netip.AddrPort, error) {
	if host, port, err := splitHostPort(s); err == nil && host == "" {
		return netip.AddrPortFrom(netip.Addr{}, port), nil
	}
	return ParseAddr(ctx, r, s)
}

// splitHostPort splits s and validates the port. The host may be empty.
func splitHostPort(s string) (host string, port uint16, err error) {
	host, digits, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, &AddrError{Addr: s, Problem: notHostPort}
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return "", 0, &AddrError{Addr: s, Problem: badPort}
	}
	return host, uint16(n), nil
}

// lookUp returns the distinct addresses of host, never IPv4-mapped. s is the full address, for error messages.
func lookUp(ctx context.Context, r Resolver, s, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	// Do not resolve a mistyped address such as 10.0.0.256: a name server may be slow to reject it.
	if looksLikeIP(host) {
		return nil, &AddrError{Addr: s, Problem: badIP}
	}
	if r == nil {
		r = net.DefaultResolver
	}
	found, err := r.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, &AddrError{Addr: s, Problem: unknownHost, Err: err}
	}
	ips := make([]netip.Addr, 0, len(found))
	seen := make(map[netip.Addr]bool, len(found))
	for _, ip := range found {
		ip = ip.Unmap()
		if ip.IsValid() && !seen[ip] {
			seen[ip] = true
			ips = append(ips, ip)
		}
	}
	if len(ips) == 0 {
		return nil, &AddrError{Addr: s, Problem: unknownHost}
	}
	return ips, nil
}

// looksLikeIP reports whether host can only have been meant as an IP address: no
// name contains a colon, and no top-level domain is a number.
func looksLikeIP(host string) bool {
	return strings.ContainsAny(host, ":%") || strings.Trim(host, "0123456789.") == ""
}
