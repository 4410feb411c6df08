package nekton

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// defaultPort is the default port of Config.Listen and of seed addresses.
const defaultPort = "7946"

// withPort adds a port to an address that has none.
func withPort(addr, port string) string {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return net.JoinHostPort(strings.Trim(addr, "[]"), port)
	}
	return addr
}

// invalidSeeds returns the invalid addresses in Join, and whether the node has another way to join.
func (c *Config) invalidSeeds() (list []string, joins bool) {
	joins = c.Discover != nil
	for _, addr := range c.Join {
		if addr != "" && c.Network == nil && !isPeerAddress(addr) {
			list = append(list, addr)
		} else if addr != "" {
			joins = true
		}
	}
	return list, joins
}

// isAddress reports whether addr has the form of a single address on any Network. The zone of an IP address may be any text,
// because Windows has interfaces such as "Ethernet 2".
func isAddress(addr string) bool {
	host, _, err := net.SplitHostPort(withPort(addr, defaultPort))
	return err == nil && (isIP(host) || !strings.ContainsAny(host, " ,:"))
}

// isPeerAddress reports whether addr is a valid peer address on the operating system's network. It does not resolve the host.
func isPeerAddress(addr string) bool {
	host, port, err := net.SplitHostPort(withPort(addr, defaultPort))
	number, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && number > 0 && isHost(host)
}

// canListen reports whether Listen has the form of a bind address. A Network may know ports by name.
func (c *Config) canListen() bool {
	host, port, err := net.SplitHostPort(withPort(c.Listen, defaultPort))
	if err != nil || host != "" && !isHost(host) {
		return false
	}
	_, portErr := strconv.ParseUint(port, 10, 16)
	_, numberErr := strconv.Atoi(port)
	return portErr == nil || c.Network != nil && numberErr != nil
}

// isHost reports whether host can be an IP address or a hostname.
func isHost(host string) bool {
	if isIP(host) {
		return true
	}
	return host != "" && !strings.ContainsAny(host, ` ,:/'"`) && member.Printable(host)
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// resolver returns the resolver for the hostnames of a Network, or nil if only its Dial can resolve them.
func resolver(network Network) transport.Resolver {
	if network == nil {
		return net.DefaultResolver
	}
	r, _ := network.(transport.Resolver)
	return r
}

// lookUpSeed resolves a peer's address, and drops the results outside Config.Networks.
func (n *Node) lookUpSeed(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	addrs, err := n.lookUp(ctx, withPort(addr, defaultPort))
	outside := func(at netip.AddrPort) bool { return !member.Within(n.config.Networks, at.Addr()) }
	if i := slices.IndexFunc(addrs, outside); i >= 0 {
		first := addrs[i]
		addrs = slices.DeleteFunc(addrs, outside)
		if len(addrs) == 0 {
			return nil, fmt.Errorf("%v is not in Config.Networks", first)
		}
	}
	return addrs, err
}

// lookUp resolves addr, which has a hostname or an IP address.
func (n *Node) lookUp(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	names := resolver(n.config.Network)
	if _, err := netip.ParseAddrPort(addr); err == nil || names != nil {
		return transport.Resolve(ctx, names, addr)
	}
	ctx, cancel := context.WithTimeout(ctx, transport.DefaultStreamTimeout)
	defer cancel()
	conn, err := n.config.Network.Dial(ctx, "tcp", addr) // the connection reveals the host's address
	if err != nil {
		return nil, err
	}
	return []netip.AddrPort{transport.AddrOf(conn.RemoteAddr())}, conn.Close()
}

// advertiseTimeout is how long Start waits for Config.Advertise to resolve.
const advertiseTimeout = 5 * time.Second

// advertised returns the address to advertise for a node that listens at bound. located is false if Config.Advertise does not
// resolve yet. It may do so later, as a pod's name does in Kubernetes once the pod is ready.
func (n *Node) advertised(bound netip.AddrPort) (at netip.AddrPort, located bool, err error) {
	if n.config.Advertise == "" {
		return bound, true, nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, advertiseTimeout)
	defer cancel()
	addrs, err := n.lookUp(ctx, withPort(n.config.Advertise, fmt.Sprint(bound.Port())))
	var unknown *transport.AddrError
	switch {
	case errors.As(err, &unknown) && unknown.Err != nil:
		n.log(slog.LevelWarn, "cannot resolve Config.Advertise yet; peers may not reach this node until it resolves", "error", err)
		return bound, false, nil
	case unknown != nil: // it is malformed
		return bound, false, fmt.Errorf("%w: %w", ErrConfig, err)
	case err != nil:
		return bound, false, err
	case addrs[0].Addr().IsUnspecified():
		n.log(slog.LevelWarn, "Config.Advertise is a wildcard address; set it to the address at which peers reach this node",
			"addr", addrs[0])
	}
	return addrs[0], true, nil
}

// addressSources returns where the engine can look for this node's address, which may change while it runs.
func (n *Node) addressSources(bound netip.AddrPort, located bool) engine.AddressSources {
	sources := engine.AddressSources{Resolved: located}
	if bound.Addr().IsUnspecified() {
		sources.Interfaces = func() []netip.AddrPort { return addrsOf(n.config.Network, bound) }
	}
	name := withPort(n.config.Advertise, fmt.Sprint(bound.Port()))
	host, _, _ := net.SplitHostPort(name)
	if _, literal := netip.ParseAddr(host); literal != nil && host != "" && resolver(n.config.Network) != nil {
		sources.Resolve = func(ctx context.Context) (netip.AddrPort, error) {
			addrs, err := n.lookUp(ctx, name)
			if self, _ := n.Member(n.name); err != nil || slices.Contains(addrs, self.Addr) {
				return netip.AddrPort{}, err
			}
			return addrs[0], nil
		}
	}
	return sources
}

// addrsOf lists the host's addresses that a wildcard listener covers. A Network can supply them through InterfaceAddrs.
func addrsOf(network Network, bound netip.AddrPort) (has []netip.AddrPort) {
	list := net.InterfaceAddrs
	if network != nil {
		own, ok := network.(interface{ InterfaceAddrs() ([]net.Addr, error) })
		if !ok {
			return nil
		}
		list = own.InterfaceAddrs
	}
	found, _ := list() // without them, peers try the address that the node advertises
	for _, a := range found {
		if p, err := netip.ParsePrefix(a.String()); err == nil && (p.Addr().Is4() || bound.Addr().Is6()) {
			has = append(has, netip.AddrPortFrom(p.Addr().Unmap(), bound.Port()))
		}
	}
	return has
}

// likely guesses the address at which peers will reach a node that has not met any yet. The guess is only shown locally.
func likely(network Network, bound netip.AddrPort) netip.AddrPort {
	if network == nil {
		if at, err := transport.Advertise(context.Background(), nil, bound, ""); err == nil {
			return at
		}
	}
	for _, at := range addrsOf(network, bound) {
		if at.Addr().IsGlobalUnicast() {
			return at
		}
	}
	return bound
}
