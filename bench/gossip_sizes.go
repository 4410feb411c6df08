package main

import "github.com/nekton-go/nekton/internal/encoding/gobwire"

// gossipSizeRows measures the bytes of heartbeats with a growing inventory, for the curve. Each size has a new cluster.
func (b *bench) gossipSizeRows() {
	b.prepareGossipers()
	for _, load := range []gossipLoad{heartbeatLoad(0), managerLoad(0), managerLoad(8), managerLoad(45), managerLoad(220)} {
		var sent [2]float64
		for i := range sent {
			all, _ := b.startGossipers(i == 0, gossipers)
			_, stop := b.startLoad(all, load)
			sent[i] = b.usageDuring(b.gossipWindow(), len(all)).bytes
			stop()
			stopGossipers(all)
		}
		encoded, err := gobwire.EncodeValue(load.record(1, "1"))
		b.check(err)
		what := "Package `gossip`, heartbeats of " + bytes(float64(len(encoded))) + ": bytes per node and second"
		r := b.compare(what, func(i int) float64 { return sent[i] }, func(i int) string { return bytes(sent[i]) })
		r.RecordSize = len(encoded)
		b.emit(r)
	}
}
