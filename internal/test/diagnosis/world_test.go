package diagnosis

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

type link = nektontest.Link

// A world is a cluster of either API with default timing, in virtual time. Its first three nodes are the seeds.
type world struct {
	nektontest.Network
	t             *testing.T
	isGossip      bool
	names, voters []string
	log           testkit.Log              // the warnings of all nodes
	waits         map[string]time.Duration // what the nodes report as Answer.Late

	mu      sync.Mutex
	stops   map[string]func(graceful bool)
	nodes   map[string]*nekton.Node
	gossips map[string]*gossip.Node
}

type settings struct {
	timing    nekton.Timing // package gossip takes only its ProbeInterval
	keys      [][]byte
	advertise string
	cluster   string
	network   nekton.Network
}

func nameOf(i int) string { return fmt.Sprintf("n%02d", i) }

func play(t *testing.T, isGossip bool, size, voters int, f func(*world)) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, isGossip: isGossip, stops: map[string]func(bool){}, gossips: map[string]*gossip.Node{}}
		w.nodes = map[string]*nekton.Node{}
		w.waits = map[string]time.Duration{}
		for i := range size {
			w.names = append(w.names, nameOf(i))
			w.Host(nameOf(i))
		}
		w.voters = slices.Clone(w.names[:min(size, voters)])
		w.Delay(link{}, 200*time.Microsecond, time.Millisecond)
		defer func() {
			w.Heal()
			for name := range w.stops {
				w.stop(name, false)
			}
			time.Sleep(time.Minute)
		}()
		for _, name := range w.names {
			w.start(name, settings{})
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(15 * time.Second)
		f(w)
	})
}

func (w *world) start(name string, s settings) {
	logger := slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if s.network == nil {
		s.network = w.Host(name)
	}
	if !w.isGossip {
		n, err := nekton.Start(nekton.Config{Name: name, Network: s.network, Join: []string{"n00", "n01", "n02"}, Voters: w.voters,
			Cluster: s.cluster,
			Logger:  logger, Keys: s.keys, Advertise: s.advertise, Timing: s.timing})
		if err != nil {
			panic(err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.nodes[name] = n
		w.stops[name] = func(graceful bool) {
			if graceful {
				n.Close()
			}
			n.Kill()
		}
		return
	}
	n, err := gossip.NewNode(gossip.Config{Name: types.NodeId(name), Network: s.network, Logger: logger, Keys: s.keys,
		Advertise: s.advertise, ProbeInterval: s.timing.ProbeInterval})
	if err != nil {
		panic(err)
	}
	n.UpdateCluster(w.list())
	seeds := map[types.NodeId]types.GossipNodeConfiguration{}
	for i := range 3 {
		seeds[types.NodeId(nameOf(i))] = types.GossipNodeConfiguration{KnownUrl: nameOf(i)}
	}
	n.Start(types.GossipStartConfiguration{Nodes: seeds, QuorumProviderType: types.QUORUM_PROVIDER_DEFAULT}) // it keeps trying
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gossips[name] = n
	w.stops[name] = func(graceful bool) { n.Stop(map[bool]time.Duration{true: 5 * time.Second}[graceful]) }
}

func (w *world) list() map[types.NodeId]types.NodeUpdate {
	list := map[types.NodeId]types.NodeUpdate{}
	for _, name := range w.names {
		list[types.NodeId(name)] = types.NodeUpdate{Addr: name, QuorumMember: slices.Contains(w.voters, name)}
	}
	return list
}

// setNames tells the nodes of package gossip which nodes should run.
func (w *world) setNames(names []string) {
	w.names = names
	for _, n := range w.gossips {
		n.UpdateCluster(w.list())
	}
}

func (w *world) stop(name string, graceful bool) {
	w.mu.Lock()
	stop := w.stops[name]
	delete(w.stops, name)
	delete(w.gossips, name)
	w.mu.Unlock()
	stop(graceful)
}

// client returns the source of "nekton doctor target" on a host.
func (w *world) client(host, target string) report.Source {
	return measured{nekton.Config{Network: w.Host(host), Join: []string{target}}, w.waits}
}

func (w *world) askAll(from report.Source) *report.Cluster {
	cluster, err := report.AskAll(w.t.Context(), from)
	if err != nil {
		w.t.Fatal(err)
	}
	return cluster
}

// doctor returns the problems that the command prints. With none, it prints "Healthy".
func (w *world) doctor(from report.Source) []report.Finding {
	isNote := func(f report.Finding) bool { return f.Note }
	first := w.askAll(from)
	if len(slices.DeleteFunc(first.Findings(nil), isNote)) == 0 {
		return nil
	}
	time.Sleep(4 * time.Second)
	return slices.DeleteFunc(w.askAll(from).Findings(first), isNote)
}

func describe(found []report.Finding) (text string) {
	for _, f := range found {
		text += f.What + "\n"
	}
	return text
}
