package main

import (
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/test/heartbeat"
)

// A gossipLoad is a kind of record that each node publishes once per period.
type gossipLoad struct {
	label string

	// record returns a node's record for a numberedValue of this size.
	record func(node int, numbered string) any
	size   int

	// isRead says that each node reads all records twice per period, as openstorage does.
	isRead bool
}

// gossipLoads returns a realistic load, and the worst case for differences.
func gossipLoads() [2]gossipLoad {
	realistic := func(node int, numbered string) any {
		beat, _ := strconv.Atoi(strings.Fields(numbered)[0])
		return heartbeat.New(node, beat, heartbeat.UsualDisks)
	}
	random := func(_ int, numbered string) any { return record{Updated: time.Now(), Text: numbered} }
	return [2]gossipLoad{
		{label: "update a heartbeat of 4 kB", record: realistic, size: valueSize, isRead: true},
		{label: "rewrite 2 kB", record: random, size: 2000},
	}
}

// settlingPeriods is how long a cluster gets to settle after its load has begun or ended.
const settlingPeriods = 5

func (b *bench) gossipPeriod() time.Duration {
	if b.quick {
		return 200 * time.Millisecond
	}
	return 2 * time.Second
}

// startLoad returns when the cluster has settled.
func (b *bench) startLoad(all []gossiper, load gossipLoad) (f *freshness, stop func()) {
	warmUp := settlingPeriods * b.gossipPeriod()
	f = newFreshness(churn{members: len(all), size: load.size, period: b.gossipPeriod(), span: b.size.window}, warmUp)
	stop = f.keepPublishing(func(i int, value string) { all[i].publish(load.record(i, value)) })
	time.Sleep(warmUp)
	return f, stop
}

// measureGossipUsage needs the process and the loopback interface for itself.
func (b *bench) measureGossipUsage(isStandIn bool, f *gossipFigures) {
	all, _ := b.startGossipers(isStandIn)
	defer stopGossipers(all)
	for i, load := range gossipLoads() {
		stopReading := func() {}
		if load.isRead {
			stopReading = repeat(len(all), b.gossipPeriod()/2, func(i int) { all[i].records() })
		}
		_, stop := b.startLoad(all, load)
		f.usage[i] = b.usageDuring(b.size.window)
		stop()
		stopReading()
	}
	time.Sleep(settlingPeriods * b.gossipPeriod())
	f.unchanged = b.usageDuring(b.size.window)
}

// measureGossipDelays polls for the changes, and then stops the cluster.
func (b *bench) measureGossipDelays(all []gossiper, load gossipLoad) []float64 {
	defer stopGossipers(all)
	f, stop := b.startLoad(all, load)
	defer stop()
	var watchers []func(of, value string)
	for range all {
		watchers = append(watchers, f.watcher())
	}
	stopPolling := repeat(len(all), 20*time.Millisecond, func(i int) {
		for id, v := range all[i].records() {
			if string(id) == name(i) {
				continue
			}
			switch r := v.Value.(type) {
			case record:
				watchers[i](string(id), r.Text)
			case heartbeat.Record:
				watchers[i](string(id), strconv.Itoa(r.Beat))
			}
		}
	})
	defer stopPolling()
	time.Sleep(b.size.window)
	f.finish(b.T)
	return f.delays
}
