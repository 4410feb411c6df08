package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/metrics"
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

func tellStory(firstPort int, o options) {
	d := newDemo(twoSites(firstPort), storyKeys(o.keyFile))
	if o.web != "" {
		d.pauses = true
		go func() { log.Fatal(http.ListenAndServe(o.web, monitoring(d.registry, d.nodes[0]))) }()
	}
	d.play()
}

func storyKeys(file string) keySource {
	if file == "" {
		key := make([]byte, 32)
		_, err := rand.Read(key)
		check(err)
		return keySource{list: [][]byte{key}}
	}
	return keySource{file: file}
}

func newDemo(cluster map[types.NodeId]types.NodeUpdate, keys keySource) *demo {
	d := &demo{cluster: cluster, crashed: map[types.NodeId]bool{}, registry: prometheus.NewRegistry()}
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	for _, id := range slices.Sorted(maps.Keys(cluster)) {
		node, err := newNode(id, cluster, keys, logger)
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
