package apitest

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

func TestAMistypedVoterFailsTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		for _, name := range []string{"a", ""} {
			config := nekton.Config{Name: name, Voters: []string{"a", " b", "c"}, Network: network.Host("a")}
			if _, err := nekton.Start(config); !errors.Is(err, nekton.ErrConfig) {
				t.Errorf("package nekton, with the name %q: %v", name, err)
			}
		}

		var log testkit.Log
		g, err := gossip.NewNode(gossip.Config{Name: "a", Network: network.Host("a"), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		seeds := map[types.NodeId]types.GossipNodeConfiguration{"b\n": {}}
		if err := g.Start(types.GossipStartConfiguration{Nodes: seeds}); !errors.Is(err, nekton.ErrConfig) {
			t.Errorf("package gossip, with a seed: %v", err)
		}
		g.UpdateCluster(map[types.NodeId]types.NodeUpdate{"a": {QuorumMember: true}, " b": {QuorumMember: true}})
		if err := g.Start(types.GossipStartConfiguration{}); !errors.Is(err, nekton.ErrConfig) {
			t.Errorf("package gossip, with a known node: %v", err)
		}
		testkit.Expect(t, "warnings of UpdateCluster", log.Count("UpdateCluster names a node"), 1)
	})
}

// In bothFamilies, every name has an IPv6 address first, and then an IPv4 address.
type bothFamilies struct{ nekton.Network }

func (bothFamilies) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("fd00::1"), netip.MustParseAddr("10.0.0.1")}, nil
}

func TestAnAdvertisedNameResolvesToTheFamilyOfTheListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		host, quiet := bothFamilies{network.Host("a")}, slog.New(slog.DiscardHandler)
		n, err := nekton.Start(nekton.Config{Name: "a", Listen: "10.0.0.1:7001", Advertise: "a", Network: host, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		testkit.Expect(t, "package nekton", n.Report().Addr.String(), "10.0.0.1:7001")

		g, err := gossip.NewNode(gossip.Config{Name: "b", Listen: "10.0.0.1:7002", Advertise: "a", Network: host, Logger: quiet})
		if err == nil {
			err = g.Start(types.GossipStartConfiguration{})
		}
		if err != nil {
			t.Fatal(err)
		}
		defer g.Stop(0)
		a, _ := g.Inspect(t.Context(), "", report.Question{})
		testkit.Expect(t, "package gossip", a.Addr.String(), "10.0.0.1:7002")
	})
}
