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

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// defaultPort is the port of Listen and of addresses to join.
const defaultPort = "7946"

// withPort adds a port to an address that has none.
func withPort(addr, port string) string {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return net.JoinHostPort(strings.Trim(addr, "[]"), port)
	}
	return addr
}

// nowhere returns the addresses of Join where nobody can be, and whether the node can join others all the same.
func (c *Config) nowhere() (list []string, joins bool) {
	joins = c.Discover != nil
	for _, addr := range c.Join {
		if addr != "" && c.Network == nil && !isPlace(addr) {
			list = append(list, addr)
		} else if addr != "" {
			joins = true
		}
	}
	return list, joins
}

// isAddress reports whether a text has the form of one address, on whatever network. The zone of an IP address may be any text:
// Windows has interfaces such as "Ethernet 2".
func isAddress(addr string) bool {
	host, _, err := net.SplitHostPort(withPort(addr, defaultPort))
	_, literal := netip.ParseAddr(host)
	return err == nil && (literal == nil || !strings.ContainsAny(host, " ,:"))
}

// isPlace reports whether others can be at an address of the system's network, as far as that can be seen without looking up
// its host.
func isPlace(addr string) bool {
	host, port, err := net.SplitHostPort(withPort(addr, defaultPort))
	number, bad := strconv.ParseUint(port, 10, 16)
	return err == nil && bad == nil && number > 0 && isHost(host)
}

// isHost reports whether a text can be an IP address or the name of a host.
func isHost(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return host != "" && !strings.ContainsAny(host, ` ,:/'"`) && member.Printable(host)
}

// resolver returns the resolver for the host names of a Network, or nil if only its Dial knows them.
func resolver(network Network) transport.Resolver {
	if network == nil {
		return net.DefaultResolver
	}
	r, _ := network.(transport.Resolver)
	return r
}

// lookUpSeed is lookUp for addresses at which others may be.
func (n *Node) lookUpSeed(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	addrs, err := n.lookUp(ctx, withPort(addr, defaultPort))
	outside := func(at netip.AddrPort) bool { return !member.Within(n.config.Networks, at.Addr()) }
	if i := slices.IndexFunc(addrs, outside); i >= 0 {
		first := addrs[i]
		if addrs = slices.DeleteFunc(addrs, outside); len(addrs) == 0 {
			return nil, fmt.Errorf("%v is not in Config.Networks", first)
		}
	}
	return addrs, err
}

// lookUp returns the addresses that a host name stands for, or the one that is written there.
func (n *Node) lookUp(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	names := resolver(n.config.Network)
	if _, err := netip.ParseAddrPort(addr); err == nil || names != nil {
		return transport.Resolve(ctx, names, addr)
	}
	ctx, cancel := context.WithTimeout(ctx, transport.DefaultStreamTimeout)
	defer cancel()
	conn, err := n.config.Network.Dial(ctx, "tcp", addr) // the connection shows the address of the host
	if err != nil {
		return nil, err
	}
	return []netip.AddrPort{transport.AddrOf(conn.RemoteAddr())}, conn.Close()
}

// advertiseTimeout is how long Start may look for the address of Config.Advertise.
const advertiseTimeout = 5 * time.Second

// advertised returns where others reach a node that listens at an address. If the host of Config.Advertise has no address yet,
// the node is not located: a name server may learn it later, as that of Kubernetes does when a pod is ready.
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
	case err != nil:
		return bound, false, err
	case addrs[0].Addr().IsUnspecified():
		n.log(slog.LevelWarn, "Config.Advertise is a wildcard address; set it to the address at which peers reach this node",
			"addr", addrs[0])
	}
	return addrs[0], true, nil
}

// locate keeps up with the address of this node, which may change while it runs. It looks from time to time, and at once
// when others did not reach the node. If the name of Config.Advertise has no address yet, it is not located.
func (n *Node) locate(bound netip.AddrPort, located bool) {
	host, _, _ := net.SplitHostPort(withPort(n.config.Advertise, defaultPort))
	_, literal := netip.ParseAddr(host)
	named := literal != nil && host != "" && resolver(n.config.Network) != nil
	if !named && !bound.Addr().IsUnspecified() {
		return // it cannot change
	}
	for first := true; ; first = false {
		n.lookAtHost(bound)
		if named && !(first && located) {
			located = n.lookUpSelf(withPort(n.config.Advertise, fmt.Sprint(bound.Port()))) || located
		}
		select {
		case <-time.After(soon): // however often others doubt
		case <-n.ctx.Done():
			return
		}
		look := time.NewTimer(later)
		for end := time.After(later); located; {
			wait := n.pingOverdue()
			if wait <= 0 { // the address may have moved, and we should know before others hold us dead
				n.lookAtHost(bound)
				wait = soon
			}
			look.Reset(wait)
			select {
			case <-look.C:
				continue
			case <-end:
			case <-n.doubted:
			case <-n.ctx.Done():
				return
			}
			break
		}
	}
}

// lookAtHost finds out which addresses the host has, if the node listens at all of them.
func (n *Node) lookAtHost(bound netip.AddrPort) {
	if bound.Addr().IsUnspecified() {
		has := addrsOf(n.config.Network, bound)
		n.engine.Do(func(now time.Duration, node *node.Node) { node.Core().Host(now, has) })
	}
}

// pingOverdue returns how long to wait until others should have pinged this node. One of them does so in each period.
func (n *Node) pingOverdue() (wait time.Duration) {
	period := n.config.Timing.protocol().ProbeInterval
	n.engine.Do(func(now time.Duration, node *node.Node) { wait = node.Core().Pinged() + period*5/4 - now })
	return wait
}

// lookUpSelf follows the host name of Config.Advertise when it gets another address. It reports whether there is one.
func (n *Node) lookUpSelf(name string) bool {
	ctx, cancel := context.WithTimeout(n.ctx, later)
	defer cancel()
	addrs, err := n.lookUp(ctx, name)
	if self, _ := n.Member(n.name); err != nil || slices.Contains(addrs, self.Addr) {
		return err == nil
	}
	n.engine.Do(func(now time.Duration, node *node.Node) { node.Core().Relocate(now, addrs[0]) })
	return true
}

// addrsOf lists the addresses of this host on which a node listens that is bound to all. A Network may know them, too.
func addrsOf(network Network, bound netip.AddrPort) (has []netip.AddrPort) {
	list := net.InterfaceAddrs
	if network != nil {
		own, ok := network.(interface{ InterfaceAddrs() ([]net.Addr, error) })
		if !ok {
			return nil
		}
		list = own.InterfaceAddrs
	}
	found, _ := list() // without them, others try what the node names
	for _, a := range found {
		if p, err := netip.ParsePrefix(a.String()); err == nil && (p.Addr().Is4() || bound.Addr().Is6()) {
			has = append(has, netip.AddrPortFrom(p.Addr().Unmap(), bound.Port()))
		}
	}
	return has
}

// likely is where others will probably reach a node that has met nobody yet. Only the node itself is told.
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
