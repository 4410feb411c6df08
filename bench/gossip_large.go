package main

import (
	"time"
)

// gossipLargeRows measures heartbeats in a large cluster. Polling for their delays would take more CPU time than the nodes do, so the rows
// have the age of the records that the nodes read anyway.
func (b *bench) gossipLargeRows() {
	b.prepareGossipers()
	var used [2]usage
	var ages [2][]float64
	for i := range used {
		used[i], ages[i] = b.measureLargeGossip(i == 0)
	}
	const what = "Package `gossip`, {gossipers} nodes update a heartbeat of 1.2 kB every 2 s: "
	b.percentiles(what+"age of a record", func(i int) []float64 { return ages[i] })
	b.figure(what+"bytes per node and second", bytes, func(i int) float64 { return used[i].bytes })
	b.figure(what+"packets per node and second", plain, func(i int) float64 { return used[i].packets })
	b.figure(what+"CPU time per node and second", duration, func(i int) float64 { return used[i].cpu })
}

// measureLargeGossip lets each node write its record and read all records once per period.
func (b *bench) measureLargeGossip(isStandIn bool) (used usage, ages []float64) {
	all, _ := b.startGossipers(isStandIn, b.size.gossipers)
	defer stopGossipers(all)
	f, stop := b.startLoad(all, managerLoad(0))
	defer stop()
	time.Sleep(2 * b.gossipWindow()) // The stand-in takes this long to spread the first record of every node.

	// Only the first node notes the ages, so that this takes little CPU time.
	stopReading := repeat(len(all), b.gossipPeriod(), func(i int) {
		records := all[i].records()
		if i > 0 {
			return
		}
		for id, v := range records {
			if r, ok := v.Value.(managerRecord); ok && string(id) != name(i) {
				ages = append(ages, f.age(string(id), r.Heartbeat.Beat).Seconds())
			}
		}
	})
	used = b.usageDuring(b.gossipWindow(), len(all))
	stopReading()
	return used, ages
}
