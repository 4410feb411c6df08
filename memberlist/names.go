package memberlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// lookUp resolves "name/host:port", in which the name and the port are optional. It sets no timeout of its own, because
// the first name server may be unresponsive.
func (m *Memberlist) lookUp(addr string) (name string, addrs []netip.AddrPort, err error) {
	name, addr, named := strings.Cut(addr, "/")
	if !named {
		name, addr = "", name
	} else if name == "" {
		return name, nil, errors.New("memberlist: empty node name before the slash")
	}
	if err := m.checkName(name); err != nil {
		return name, nil, err
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		addr = net.JoinHostPort(strings.Trim(addr, "[]"), strconv.Itoa(m.config.BindPort))
	}
	addrs, err = transport.Resolve(context.Background(), nameServers{byTCP(m.config.DNSConfigPath), net.DefaultResolver}, addr)
	return name, addrs, err
}

func (m *Memberlist) checkName(name string) error {
	if name == "" && m.config.RequireNodeNames {
		return errors.New("memberlist: address has no node name, but RequireNodeNames is set")
	}
	return nil
}

// nameServers merges the results of DNS over TCP and of the system resolver. Some servers, such as Consul's, omit
// addresses from UDP responses without flagging the truncation, and the system may resolve names that are not in DNS.
type nameServers struct{ byTCP, system transport.Resolver }

// waitForTCP is how long to wait for the TCP result once the system resolver has succeeded.
const waitForTCP = time.Second

func (n nameServers) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answer := make(chan []netip.Addr, 1)
	go func() {
		found, _ := n.byTCP.LookupNetIP(ctx, network, host)
		answer <- found
	}()
	found, err := n.system.LookupNetIP(ctx, network, host)
	var enough <-chan time.Time
	if err == nil {
		enough = time.After(waitForTCP)
	}
	select {
	case more := <-answer:
		found = append(found, more...)
	case <-enough:
	}
	if len(found) == 0 {
		return nil, err
	}
	return found, nil
}

const resolvConf = "/etc/resolv.conf"

// byTCP returns a resolver that queries over TCP: the system's name servers, or the first one in path if that is not
// /etc/resolv.conf.
func byTCP(path string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, server string) (net.Conn, error) {
		if cmp.Or(path, resolvConf) != resolvConf {
			var err error
			if server, err = firstServer(path); err != nil {
				return nil, err
			}
		}
		return new(net.Dialer).DialContext(ctx, "tcp", server)
	}}
}

func firstServer(path string) (string, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	lines := strings.Split(string(b), "\n")
	i := slices.IndexFunc(lines, func(line string) bool { f := strings.Fields(line); return len(f) > 1 && f[0] == "nameserver" })
	if i < 0 {
		return "", fmt.Errorf("no nameserver entry in %s", path)
	}
	server := strings.Fields(lines[i])[1]
	if _, _, err := net.SplitHostPort(server); err != nil {
		server = net.JoinHostPort(server, "53")
	}
	return server, nil
}
