// Command sites runs a storage cluster of package gossip on loopback: two sites and a witness, with encryption and metrics. It loses a
// site, deactivates it and brings it back, and prints each node's status after every step:
//
//	go run ./metrics/examples/sites
//
// With -http 127.0.0.1:8001, it serves /metrics and the dashboard, and waits for Enter after each step. With -keys, the commands can
// query it meanwhile. The example is in module metrics because the library does not depend on Prometheus.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/metrics"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/types"
)

// A demo has all nodes in one process. In production, each has its own.
type demo struct {
	cluster  map[types.NodeId]types.NodeUpdate
	nodes    []*gossip.Node // sorted by name
	crashed  map[types.NodeId]bool
	registry *prometheus.Registry
	pauses   bool
}

func main() {
	port := flag.Int("port", 9001, "the first of five ports")
	web := flag.String("http", "", "serve /metrics and the dashboard at this `address`, and pause after each step")
	keyFile := flag.String("keys", "", "a key `file` from nekton keygen; by default, the key is random")
	flag.Parse()

	d := newDemo(twoSites(*port), loadKeys(*keyFile))
	if *web != "" {
		d.pauses = true
		http.Handle("/metrics", promhttp.HandlerFor(d.registry, promhttp.HandlerOpts{}))
		http.Handle("/", status.Handler(d.nodes[0]))
		go func() { log.Fatal(http.ListenAndServe(*web, nil)) }()
	}
	d.play()
}

func loadKeys(file string) [][]byte {
	if file == "" {
		key := make([]byte, 32)
		_, err := rand.Read(key)
		check(err)
		return [][]byte{key}
	}
	text, err := os.ReadFile(file)
	check(err)
	keys, err := nekton.ParseKeys(text)
	check(err)
	return keys
}

func newDemo(cluster map[types.NodeId]types.NodeUpdate, keys [][]byte) *demo {
	d := &demo{cluster: cluster, crashed: map[types.NodeId]bool{}, registry: prometheus.NewRegistry()}
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	for _, id := range slices.Sorted(maps.Keys(cluster)) {
		node, err := gossip.NewNode(gossip.Config{
			Name: id, Listen: cluster[id].Addr, Cluster: "storage", Keys: keys, Logger: logger,
			ProbeInterval: time.Second, GossipInterval: 200 * time.Millisecond, // notices a lost site sooner than the defaults
		})
		check(err)
		d.registry.MustRegister(metrics.NewGossip(node))
		d.nodes = append(d.nodes, node)
	}
	return d
}

func (d *demo) play() {
	east, west, witness := d.nodes[:2], d.nodes[2:4], d.nodes[4:]
	survivors := slices.Concat(east, witness)
	all := activeSites("east", "west", "witness")

	for _, node := range d.nodes {
		check(start(node, d.cluster, all))
	}
	for _, node := range slices.Concat(east, west) {
		node.UpdateSelf("disks", 4)
	}
	d.show("1. All nodes are up. Those of east and west publish four free disks each.", d.nodes, 16)

	for _, node := range west {
		check(node.Stop(0)) // without a leave, as in a crash
		d.crashed[node.NodeId()] = true
	}
	d.show("2. West is lost. East keeps quorum with the witness, but one more failure would end it.", survivors, 8)

	withoutWest := activeSites("east", "witness")
	for _, node := range survivors {
		check(node.UpdateClusterDomainsActiveMap(withoutWest))
	}
	d.show("3. The operator deactivates west. The others can tolerate a failure again.", survivors, 8)

	for _, node := range west {
		check(start(node, d.cluster, withoutWest))
	}
	clear(d.crashed)
	d.show("4. West restarts with the current map, and waits for its domain.", survivors, 8)

	for _, node := range slices.Concat(survivors, west) { // west comes last
		check(node.UpdateClusterDomainsActiveMap(all))
	}
	d.show("5. The operator reactivates west.", d.nodes, 16)

	for _, node := range d.nodes {
		check(node.Stop(0))
	}
}

// show waits until some nodes have quorum and count the same free disks, and prints the state of all.
func (d *demo) show(title string, up []*gossip.Node, disks int) {
	fmt.Println(title)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for _, node := range up {
		check(await(ctx, node, disks))
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, node := range d.nodes {
		id := node.NodeId()
		if d.crashed[id] {
			fmt.Fprintf(w, "   %s\tcrashed\t-\t-\t%s\n", id, d.seenByFirst(id))
			continue
		}
		fmt.Fprintf(w, "   %s\t%s\t%v of %v voters\t%d free disks\t%s\n", id, short(node.GetSelfStatus()),
			d.gauge("nekton_voters_alive", id), d.gauge("nekton_voters", id), freeDisks(node), d.seenByFirst(id))
	}
	check(w.Flush())
	if d.pauses {
		fmt.Print("Press Enter to go on.")
		_, _ = fmt.Scanln()
	}
	fmt.Println()
}

func (d *demo) seenByFirst(id types.NodeId) string {
	info, err := d.nodes[0].GetLocalNodeInfo(id)
	check(err)
	return fmt.Sprint(short(info.Status), " for ", d.nodes[0].NodeId())
}

// gauge reads a node's metric, as Prometheus would.
func (d *demo) gauge(name string, id types.NodeId) (value float64) {
	families, err := d.registry.Gather()
	check(err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name && m.GetLabel()[0].GetValue() == string(id) {
				value = m.GetGauge().GetValue()
			}
		}
	}
	return value
}

func short(s types.NodeStatus) string { return strings.TrimPrefix(s.String(), "NODE_STATUS_") }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
