package gossip_test

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

const (
	privateServer = "10.0.0.1:7946"
	publicVisitor = "203.0.113.9:7946"
)

// publicDNS is a Network that only resolves names. Those that begin with "public" have the visitor's address.
type publicDNS struct {
	nekton.Network
	lookUps atomic.Int64
}

func (d *publicDNS) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	d.lookUps.Add(1)
	time.Sleep(100 * time.Millisecond)
	if !strings.HasPrefix(name, "public") {
		return nil, &net.DNSError{Name: name, IsNotFound: true}
	}
	return []netip.Addr{netip.MustParseAddrPort(publicVisitor).Addr()}, nil
}

// serverAt returns a node of New that publishes a secret, and is not started.
func (w *world) serverAt(addr string, dns *publicDNS) *gossip.Node {
	server := gossip.OnHost(dns, w.makeAt(addr, "server"))
	server.UpdateSelf("secret", "s")
	return server
}

// visit starts a node that joins through a seed.
func (w *world) visit(addr, seed string, keys ...[]byte) {
	visitor := w.makeAt(addr, "visitor").(*gossip.Node)
	w.must(visitor.SetKeys(keys...))
	visitor.UpdateCluster(map[types.NodeId]types.NodeUpdate{"server": {}, "visitor": {Addr: addr}})
	_ = visitor.Start(seedAt(seed)) // it fails if the seed refuses the visitor
}

func seedAt(addr string) types.GossipStartConfiguration {
	return types.GossipStartConfiguration{Nodes: map[types.NodeId]types.GossipNodeConfiguration{"seed": {KnownUrl: addr}}}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func TestWhoMayJoinFromAPublicAddress(t *testing.T) {
	key := testKey("a")
	for name, c := range map[string]struct {
		listen, visitor, seed, known, pinged string
		keys, visitorKeys                    [][]byte
		isRefused                            bool
	}{
		"nothing is named":            {isRefused: true},
		"IPv6":                        {listen: "[fd00::1]:7946", visitor: "[2001:db8::9]:7946", isRefused: true},
		"a private seed and node":     {seed: privateServer, known: "10.0.0.2", isRefused: true},
		"a name that is not found":    {known: "missing", isRefused: true},
		"a public address is pinged":  {pinged: "198.51.100.8:7946", isRefused: true},
		"keys, and plaintext":         {keys: [][]byte{nil, key}, isRefused: true},
		"plaintext is still accepted": {keys: [][]byte{key, nil}, visitorKeys: [][]byte{nil, key}, isRefused: true},
		"keys":                        {keys: [][]byte{key}, visitorKeys: [][]byte{key}},
		"a private visitor":           {visitor: "192.168.0.9:7946"},
		"a visitor in a VPN":          {visitor: "100.64.0.9:7946"},
		"a public Listen":             {listen: "198.51.100.7:7946"},
		"a public seed":               {seed: "198.51.100.8"},
		"a public known node":         {known: "198.51.100.8"},
		"a public known node by name": {known: "public"},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(w *world) {
				var log testkit.Log
				listen := cmp.Or(c.listen, privateServer)
				server := w.serverAt(listen, new(publicDNS))
				gossip.LogTo(slog.New(slog.NewTextHandler(&log, nil)), server)
				w.must(server.SetKeys(c.keys...))
				server.UpdateCluster(map[types.NodeId]types.NodeUpdate{"server": {}, "other": {Addr: c.known}})
				_ = server.Start(seedAt(c.seed)) // no other node runs yet
				if c.pinged != "" {
					_, _ = server.Ping("other", c.pinged) // nothing listens there
				}

				w.visit(cmp.Or(c.visitor, publicVisitor), listen, c.visitorKeys...)
				time.Sleep(30 * time.Second) // a refused visitor retries, on both wire protocols
				hasRead, isListed := w.value("visitor", "server", "secret") != nil, len(server.GetNodes()) > 1
				isExplained := strings.Contains(log.String(), "public address")
				if hasRead == c.isRefused || isListed == c.isRefused || isExplained != c.isRefused {
					t.Errorf("the visitor has read the value: %t, and is listed: %t; the log has:\n%s", hasRead, isListed, &log)
				}
			})
		})
	}
}

func TestARefusedPeerJoinsOnceItIsNamed(t *testing.T) {
	for _, addr := range []string{publicVisitor, "public"} {
		play(t, func(w *world) {
			server := w.serverAt(privateServer, new(publicDNS))
			w.must(server.Start(types.GossipStartConfiguration{}))
			w.visit(publicVisitor, privateServer)
			server.UpdateCluster(map[types.NodeId]types.NodeUpdate{"server": {}, "visitor": {Addr: addr}})
			time.Sleep(time.Minute)
			if w.value("visitor", "server", "secret") == nil {
				t.Errorf("a node that is known as %s stays out", addr)
			}
		})
	}
}

func TestStrangersCauseFewLookUps(t *testing.T) {
	play(t, func(w *world) {
		dns := new(publicDNS)
		server := w.serverAt(privateServer, dns)
		server.UpdateCluster(map[types.NodeId]types.NodeUpdate{"server": {}, "other": {Addr: "missing"}})
		w.must(server.Start(types.GossipStartConfiguration{}))
		stranger, err := w.network.Listen(publicVisitor)
		w.must(err)
		defer stranger.Close()
		for range 100 {
			conn, err := stranger.Dial(context.Background(), netip.MustParseAddrPort(privateServer))
			w.must(err)
			time.Sleep(90 * time.Millisecond)
			_ = conn.Close()
		}
		if got := dns.lookUps.Load(); got != 2 {
			t.Errorf("100 connections in 9 s cause %d look-ups, want 2", got)
		}
	})
}
