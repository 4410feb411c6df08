package main

import (
	"encoding/gob"
	"log/slog"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/encoding/gobwire"
	"github.com/nekton-go/nekton/types"
)

// rewriteRows measures values that fit no packet. They have no peer, because memberlist limits metadata to 512 bytes.
func (b *bench) rewriteRows() {
	b.rewrite("{3/4*members} members rewrite 2 kB/s, round trip 1 ms: ",
		churn{members: b.size.members * 3 / 4, size: 2000, period: time.Second, span: b.size.load / 3, roundTrip: 2 * latency})
	b.rewrite("{members/2} members rewrite 5 kB/s, round trip 150 ms: ",
		churn{members: b.size.members / 2, size: 5000, period: time.Second, span: b.size.load, roundTrip: 150 * time.Millisecond})
}

func (b *bench) rewrite(what string, load churn) {
	var fresh *freshness
	var u usage
	b.virtual(func(t *testing.T) { fresh, u = changeValues(t, kinds[1], load) })
	b.alone(what+"delay, p50 / p99", p50p99(fresh.delays))
	b.alone(what+"age of the oldest copy", duration(median(fresh.oldest)))
	b.alone(what+"bytes per node and second", bytes(u.bytes))
	b.alone(what+"TCP connections per node and second", plain(u.dials))
}

func (b *bench) recordRows() {
	gob.Register(record{})
	b.readRow("one text of 5 kB", record{Updated: time.Now(), Text: numberedValue(0, 5000)})
	labels := map[string]string{}
	for i := range 100 {
		labels[numberedValue(i, 20)] = numberedValue(i, 30)
	}
	b.readRow("a map of 100 labels", record{Updated: time.Now(), Labels: labels})
}

// A record is what a node of package gossip publishes.
type record struct {
	Updated time.Time
	Text    string
	Labels  map[string]string
}

// readRow compares reading the unchanged records of all peers with decoding them.
func (b *bench) readRow(shape string, r record) {
	g, err := gossip.NewNode(gossip.Config{Name: "reader", Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	b.check(err)
	for i := range b.size.members {
		id := types.NodeId(name(i))
		g.AddNode(id, types.NODE_STATUS_UP, true, "")
		g.Update(types.NodeInfoMap{id: {Id: id, LastUpdateTs: time.Now().Add(time.Hour), Value: types.StoreMap{"key": r}}})
	}
	encoded, err := gobwire.EncodeValue(r)
	b.check(err)
	decode := func() {
		for range b.size.members {
			_, err := gobwire.DecodeValue(encoded)
			b.check(err)
		}
	}
	read := func() {
		if _, ok := g.GetStoreKeyValue("key")[types.NodeId(name(0))].Value.(record); !ok {
			b.Fatal("a record is missing")
		}
	}
	what := "`GetStoreKeyValue`, {members} unchanged records with " + shape + ", against decoding them: CPU time"
	took := [2]float64{cpuPerCall(b.size.calls/50, decode), cpuPerCall(b.size.calls/50, read)}
	b.figure(what, duration, func(i int) float64 { return took[i] })
}

// cpuPerCall returns the mean CPU time of f in seconds, including garbage collection.
func cpuPerCall(calls int, f func()) float64 {
	f() // the first read decodes
	before, _ := used()
	for range calls {
		f()
	}
	after, _ := used()
	return (after - before) / float64(calls)
}
