package apitest

import (
	"cmp"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/heartbeat"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// A publisher is a node of package nekton or of package gossip.
type publisher interface {
	publish(value any) error
	has(owner string, value any) bool
	bytesSent() uint64
	Close() error
}

type nektonPublisher struct{ *nekton.Node }

func startNektonPublisher(c nekton.Config, names []string) (publisher, error) {
	c.Join = names[:1]
	n, err := nekton.Start(c)
	return nektonPublisher{n}, err
}

func (n nektonPublisher) bytesSent() uint64 { return n.Stats().BytesSent + n.Stats().TCPBytesSent }

func (n nektonPublisher) publish(value any) error { return n.Set("key", value) }

func (n nektonPublisher) has(owner string, value any) bool {
	m, _ := n.Member(owner)
	if text, err := nekton.Get[[]byte](m, "key"); err == nil {
		return reflect.DeepEqual(text, value)
	}
	record, _ := nekton.Get[heartbeat.Record](m, "key")
	return reflect.DeepEqual(record, value)
}

type gossipPublisher struct{ *gossip.Node }

func startGossipPublisher(c nekton.Config, names []string) (publisher, error) {
	gob.Register(heartbeat.Record{})
	g, err := gossip.NewNode(gossip.Config{Name: types.NodeId(c.Name), Network: c.Network, Logger: c.Logger})
	if err != nil {
		return nil, err
	}
	known := map[types.NodeId]types.NodeUpdate{}
	for _, name := range names {
		known[types.NodeId(name)] = types.NodeUpdate{Addr: name, QuorumMember: true}
	}
	g.UpdateCluster(known)
	return gossipPublisher{g}, g.Start(types.GossipStartConfiguration{})
}

func (g gossipPublisher) Close() error { return g.Stop(0) }

func (g gossipPublisher) bytesSent() uint64 { return g.Stats().BytesSent + g.Stats().TCPBytesSent }

func (g gossipPublisher) publish(value any) error {
	g.UpdateSelf("key", value)
	return nil
}

func (g gossipPublisher) has(owner string, value any) bool {
	info, _ := g.GetLocalNodeInfo(types.NodeId(owner))
	return reflect.DeepEqual(info.Value["key"], value)
}

// A heartbeatCase is a cluster in which each node publishes a record every 2 s.
type heartbeatCase struct {
	start        func(c nekton.Config, names []string) (publisher, error)
	nodes, disks int
	isJSON       bool
	fault        func(n *nektontest.Network, collector string)

	maxBytes uint64        // per node and second
	maxDelay time.Duration // of the last changes
}

func (c heartbeatCase) value(node, beat int) any {
	record := heartbeat.New(node, beat, cmp.Or(c.disks, heartbeat.UsualDisks))
	if c.isJSON {
		text, _ := json.Marshal(record)
		return text
	}
	return record
}

func (c heartbeatCase) startAll(t *testing.T, network *nektontest.Network) (names []string, nodes map[string]publisher) {
	for i := range c.nodes {
		names = append(names, fmt.Sprint("n", i))
	}
	nodes = map[string]publisher{}
	for _, name := range names {
		n, err := c.start(nekton.Config{Name: name, Network: network.Host(name), Logger: slog.New(slog.DiscardHandler)}, names)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close() })
		nodes[name] = n
	}
	return names, nodes
}

func (c heartbeatCase) run(t *testing.T) {
	network := new(nektontest.Network)
	names, nodes := c.startAll(t, network)
	network.Delay(nektontest.Link{}, time.Millisecond/2, 3*time.Millisecond)
	time.Sleep(10 * time.Second)
	beat := 0
	publish := func(beats int) (bytesPerNode uint64) {
		for range beats {
			beat++
			for i, name := range names {
				time.Sleep(2 * time.Second / time.Duration(c.nodes))
				if err := nodes[name].publish(c.value(i, beat)); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, n := range nodes {
			bytesPerNode += n.bytesSent() / uint64(c.nodes)
		}
		return bytesPerNode
	}
	before := publish(6)
	if c.fault != nil {
		c.fault(network, slices.MinFunc(names, func(a, b string) int { return cmp.Compare(member.Hash(a), member.Hash(b)) }))
	}
	if bytes := (publish(10) - before) / 20; bytes > c.maxBytes {
		t.Errorf("a node sends %d bytes a second, want at most %d", bytes, c.maxBytes)
	}
	time.Sleep(c.maxDelay)
	for i, owner := range names {
		want := c.value(i, beat)
		for name, n := range nodes {
			if !n.has(owner, want) {
				t.Fatalf("%s lacks the last record of %s", name, owner)
			}
		}
	}
}

func TestAChangeOfALargeValueCostsWhatHasChanged(t *testing.T) {
	testkit.SkipIfShort(t)
	loss := func(n *nektontest.Network, _ string) { n.Drop(nektontest.Link{}, 0.2) }
	blackHole := func(n *nektontest.Network, collector string) { n.LimitMTU(nektontest.Link{To: collector}, 576) }
	for name, c := range map[string]heartbeatCase{
		"nekton, 17 kB":      {start: startNektonPublisher, nodes: 12, disks: 46, maxBytes: 10_000, maxDelay: time.Second},
		"nekton, JSON":       {start: startNektonPublisher, nodes: 12, isJSON: true, maxBytes: 5000, maxDelay: time.Second},
		"gossip":             {start: startGossipPublisher, nodes: 12, maxBytes: 5000, maxDelay: 2 * time.Second},
		"gossip, JSON, loss": {start: startGossipPublisher, nodes: 12, isJSON: true, fault: loss, maxBytes: 6000, maxDelay: time.Minute},
		"gossip, batches":    {start: startGossipPublisher, nodes: 35, fault: blackHole, maxBytes: 4000, maxDelay: time.Second / 4},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, c.run) })
	}
}
