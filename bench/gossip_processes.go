package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"time"

	"github.com/nekton-go/nekton/types"
)

const gossipProcessEnv = "NEKTON_BENCH_GOSSIPER" // a gossipProcess in JSON

// A gossipProcess is a node in a process of its own, which bears the whole cost of waking for each packet and timer.
type gossipProcess struct {
	Node   gossiperConfig
	Period time.Duration // between two heartbeats; zero: the node publishes only its first record
}

// runGossipProcess is the main function of such a process. It prints its address, and when its input ends, how many records it has.
func runGossipProcess(setting string) error {
	slog.SetLogLoggerLevel(slog.LevelError)
	var p gossipProcess
	if err := json.Unmarshal([]byte(setting), &p); err != nil {
		return err
	}
	g, err := p.Node.start()
	if err != nil {
		return err
	}

	beat := 0
	publish := func(int) {
		g.publish(newManagerRecord(p.Node.Index, beat, 0))
		beat++
	}
	publish(0)
	if p.Period > 0 {
		defer repeat(1, p.Period, publish)()
		defer repeat(1, p.Period/2, func(int) { g.records() })()
	}

	fmt.Println(p.Node.Addrs[p.Node.Index])
	_, err = io.Copy(io.Discard, os.Stdin)
	records := g.records()
	maps.DeleteFunc(records, func(_ types.NodeId, v types.NodeValue) bool { return v.Value == nil })
	fmt.Println(len(records))
	return err
}

// gossipProcessRows runs all four clusters at the same time, so that other load on the machine affects them alike.
func (b *bench) gossipProcessRows() {
	b.prepareGossipers()
	loads := []struct {
		label  string
		period time.Duration
	}{{"idle", 0}, {"with a heartbeat of 1.2 kB every 2 s", b.gossipPeriod()}}
	var clusters [][]process // for each load, that of the stand-in and then that of nekton
	for _, load := range loads {
		clusters = append(clusters, b.startGossipProcesses(true, load.period), b.startGossipProcesses(false, load.period))
	}
	measure := func() (all []footprint) {
		for _, cluster := range clusters {
			all = append(all, b.meanFootprint(cluster))
		}
		return all
	}

	time.Sleep(b.gossipWindow()) // until the joins have been gossiped, and the batches have begun
	span := 2 * b.gossipWindow()
	before := measure()
	time.Sleep(span)
	after := measure()
	for _, cluster := range clusters {
		b.stopProcesses(cluster)
	}

	for j, load := range loads {
		what := fmt.Sprintf("Package `gossip`, a process among %d, %s: ", gossipers, load.label)
		before, after := before[2*j:], after[2*j:]
		b.figure(what+"CPU time per second", duration, func(i int) float64 { return (after[i].cpu - before[i].cpu) / span.Seconds() })
		b.figure(what+"context switches per second", plain, func(i int) float64 {
			return (after[i].switches - before[i].switches) / span.Seconds()
		})
	}
}

func (b *bench) startGossipProcesses(isStandIn bool, period time.Duration) (all []process) {
	self, err := os.Executable()
	b.check(err)
	p := gossipProcess{Node: b.configureGossipers(isStandIn, gossipers), Period: period}
	for p.Node.Index = range gossipers {
		setting, err := json.Marshal(p)
		b.check(err)
		command := exec.Command(self)
		command.Env = append(os.Environ(), gossipProcessEnv+"="+string(setting))
		all = append(all, b.startProcess(command))
	}
	return all
}
