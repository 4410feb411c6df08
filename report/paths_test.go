//go:build go1.25

package report_test

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// A firewall drops the traffic that its rule matches, by sender and receiver. TCP needs both directions.
type firewall struct {
	nekton.Network
	host string
	rule *atomic.Pointer[[]string] // such as "b>c"
}

func hostOf(address string) string {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return address
	}
	return string(rune('a' + at.Addr().As16()[15] - 1))
}

func (f firewall) drops(from, to string) bool { return slices.Contains(*f.rule.Load(), from+">"+to) }

func (f firewall) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if peer := hostOf(address); f.drops(f.host, peer) || f.drops(peer, f.host) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return f.Network.Dial(ctx, network, address)
}

func (f firewall) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := f.Network.ListenPacket(network, address)
	return filteredConn{conn, f}, err
}

type filteredConn struct {
	net.PacketConn
	firewall firewall
}

func (c filteredConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.firewall.drops(c.firewall.host, hostOf(to.String())) {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// The queries go through a, so the cases cover the first node as sender, as receiver and as bystander.
func TestOneWayAndTwoWayBlocksAreToldApart(t *testing.T) {
	const a, b, c, d = "a (10.0.0.1:7946)", "b (10.0.0.2:7946)", "c (10.0.0.3:7946)", "d (10.0.0.4:7946)"
	for rule, want := range map[string][]string{
		"b>c":     {"One-way block: traffic from " + b + " to " + c + " is dropped"},
		"c>b":     {"One-way block: traffic from " + c + " to " + b + " is dropped"},
		"a>c":     {"One-way block: traffic from " + a + " to " + c + " is dropped"},
		"c>a":     {"One-way block: traffic from " + c + " to " + a + " is dropped"},
		"b>c c>b": {"Two-way block: between " + b + " and " + c},
		"a>c c>a": {"Two-way block: between " + a + " and " + c},
		"b>d d>b d>c": {
			"Two-way block: between " + d + " and " + b, "One-way block: traffic from " + d + " to " + c + " is dropped",
		},
	} {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, nodes: map[string]*nekton.Node{}}
				var rules atomic.Pointer[[]string]
				rules.Store(new([]string))
				for _, name := range []string{"a", "b", "c", "d", "e"} {
					w.start(name, func(c *nekton.Config) { c.Network, c.Voters = firewall{c.Network, name, &rules}, nil })
					defer w.nodes[name].Kill()
				}
				time.Sleep(10 * time.Second)
				dropped := strings.Fields(rule)
				rules.Store(&dropped)
				var looks [2]*report.Cluster
				for i, pause := range []time.Duration{10 * time.Second, 4 * time.Second} {
					time.Sleep(pause)
					var err error
					if looks[i], err = report.AskAll(t.Context(), nekton.Config{Network: w.Host("laptop"), Join: []string{"a"}}); err != nil {
						t.Fatal(err)
					}
				}
				found := looks[1].Findings(looks[0])
				if !slices.EqualFunc(found, want, func(f report.Finding, want string) bool { return strings.HasPrefix(f.What, want) }) {
					t.Errorf("got  %+v\nwant %q", found, want)
				}
			})
		})
	}
}
