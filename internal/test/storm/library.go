package storm

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// A Library starts the nodes of a cluster.
type Library struct {
	Period time.Duration
	Start  func(Setup) (stop func(), err error)
}

// A Setup is what a node needs to start.
type Setup struct {
	Index        int
	Names, Addrs []string // of all members
	Voters       int      // the first members vote
	Network      nekton.Network

	// Report is to be called when the node lists a peer, or declares it failed.
	Report func(peer string, isFailed bool)

	// KeepChanging is to be called with a function that changes the node's metadata.
	KeepChanging func(set func(value string))
}

// Seeds returns the addresses through which the node joins.
func (s Setup) Seeds() []string { return s.Addrs[:3] }

// Nekton is package nekton with a timing. It passes each new node to started, unless that is nil.
func Nekton(timing nekton.Timing, started func(*nekton.Node)) Library {
	start := func(s Setup) (func(), error) {
		node, err := nekton.Start(nekton.Config{
			Name: s.Names[s.Index], Join: s.Seeds(), Voters: s.Names[:s.Voters], Timing: timing, Network: s.Network,
			Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			return nil, err
		}
		go func() {
			for e := range node.Events(context.Background()) {
				if e.Kind == nekton.Joined || e.Kind == nekton.Gone {
					s.Report(e.Member.Name, e.Kind == nekton.Gone)
				}
			}
		}()
		s.KeepChanging(func(value string) { _ = node.Set("load", value) })
		if started != nil {
			started(node)
		}
		return node.Kill, nil
	}
	return Library{cmp.Or(timing.ProbeInterval, time.Second), start}
}

// Gossip is package gossip with its default intervals.
func Gossip() Library { return Library{types.DEFAULT_PROBE_INTERVAL, startGossip} }

func startGossip(s Setup) (func(), error) {
	self := types.NodeId(s.Names[s.Index])
	node, err := gossip.NewNode(gossip.Config{Name: self, Network: s.Network, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	known := map[types.NodeId]types.NodeUpdate{}
	for i, name := range s.Names {
		known[types.NodeId(name)] = types.NodeUpdate{Addr: s.Addrs[i], QuorumMember: i < s.Voters}
	}
	node.UpdateCluster(known)
	if err := node.Start(types.GossipStartConfiguration{}); err != nil {
		return nil, err
	}
	go func() {
		for e := range node.Events(context.Background()) {
			if e.Name != self {
				s.Report(string(e.Name), e.Status == types.NODE_STATUS_DOWN || e.Status == types.NODE_STATUS_SUSPECT_DOWN)
			}
		}
	}()
	s.KeepChanging(func(value string) { node.UpdateSelf("load", value) })
	return func() { _ = node.Stop(0) }, nil
}
