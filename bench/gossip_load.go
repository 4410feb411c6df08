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

func beatOf(numbered string) int {
	beat, _ := strconv.Atoi(strings.Fields(numbered)[0])
	return beat
}

func heartbeatLoad(disks int) gossipLoad {
	record := func(node int, numbered string) any { return heartbeat.New(node, beatOf(numbered), disks) }
	return gossipLoad{record: record, size: valueSize, isRead: true}
}

func managerLoad(disks int) gossipLoad {
	record := func(node int, numbered string) any { return newManagerRecord(node, beatOf(numbered), disks) }
	return gossipLoad{record: record, size: valueSize, isRead: true}
}

// gossipLoads returns two realistic loads, and the worst case for differences.
func gossipLoads() [3]gossipLoad {
	small, large := managerLoad(0), heartbeatLoad(heartbeat.UsualDisks)
	small.label = "update a heartbeat of 1.2 kB"
	large.label = "update a heartbeat of 4 kB"
	random := func(_ int, numbered string) any { return record{Updated: time.Now(), Text: numbered} }
	return [3]gossipLoad{small, large, {label: "rewrite 2 kB", record: random, size: 2000}}
}

// settlingPeriods is how long a cluster gets to settle after its load has begun or ended.
const settlingPeriods = 5

func (b *bench) gossipPeriod() time.Duration {
	if b.quick {
		return 200 * time.Millisecond
	}
	return 2 * time.Second
}

// gossipWindow is 15 periods in a full run, in which the usage of each heartbeat's disks changes once.
func (b *bench) gossipWindow() time.Duration { return 2 * b.size.window }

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
	all, _ := b.startGossipers(isStandIn, gossipers)
	defer stopGossipers(all)
	for i, load := range gossipLoads() {
		stopReading := func() {}
		if load.isRead {
			stopReading = repeat(len(all), b.gossipPeriod()/2, func(i int) { all[i].records() })
		}
		_, stop := b.startLoad(all, load)
		f.usage[i] = b.usageDuring(b.gossipWindow(), len(all))
		stop()
		stopReading()
	}
	time.Sleep(settlingPeriods * b.gossipPeriod())
	f.unchanged = b.usageDuring(b.size.window, len(all))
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
			case managerRecord:
				watchers[i](string(id), strconv.Itoa(r.Heartbeat.Beat))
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
