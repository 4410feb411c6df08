package main

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton"
)

// steadyFigures are those of one library under a churn. The costs are per node and second.
type steadyFigures struct {
	Delay                               [2]float64 // p50 and p99
	Delivered                           float64
	Bytes, Busiest, Packets, Dials, CPU float64
}

func oneChangePerSecond(members int, span time.Duration) churn {
	return churn{members: members, size: valueSize, period: time.Second, span: span}
}

func (b *bench) measureSteady(start kind, load churn) (s steadyFigures) {
	b.virtual(func(t *testing.T) {
		f, u := changeValues(t, start, load)
		s = steadyFigures{percentilesOf(f.delays), f.delivered(), u.bytes, u.busiest, u.packets, u.dials, u.cpu}
	})
	return s
}

func (b *bench) compareSteady(starts [2]kind, load churn) [2]steadyFigures {
	return [2]steadyFigures{b.measureSteady(starts[0], load), b.measureSteady(starts[1], load)}
}

func (b *bench) steadyRows(what string, s [2]steadyFigures) {
	b.percentilePairs(what+"delay", [2][2]float64{s[0].Delay, s[1].Delay})
	b.share(what+"versions delivered", func(i int) float64 { return s[i].Delivered })
	b.figure(what+"bytes per node and second", bytes, func(i int) float64 { return s[i].Bytes })
}

func (b *bench) packetRow(what string, s [2]steadyFigures) {
	b.figure(what+"packets per node and second", plain, func(i int) float64 { return s[i].Packets })
}

// allSteadyRows needs an idle machine, for the CPU time.
func (b *bench) allSteadyRows(what string, s [2]steadyFigures) {
	b.steadyRows(what, s)
	b.packetRow(what, s)
	b.figure(what+"bytes per second of the busiest node", bytes, func(i int) float64 { return s[i].Busiest })
	b.figure(what+"CPU time per node and second", duration, func(i int) float64 { return s[i].CPU })
}

// wholeCycle returns a load that spans one interval between memberlist's push-pulls, which is a minute among 64 members. The first of
// them come up to 90 s after the start.
func (b *bench) wholeCycle() churn {
	load := oneChangePerSecond(b.size.members, 2*b.size.load)
	load.idle = 3 * b.size.load
	return load
}

// valueRows also has the connections, of which a shorter load would miss memberlist's.
func (b *bench) valueRows() {
	const what = "{members} members, each 1 change/s: "
	s := b.compareSteady(kinds, b.wholeCycle())
	b.allSteadyRows(what, s)
	b.unranked(what+"TCP connections per node and second", plain, func(i int) float64 { return s[i].Dials })
}

// largeRows also measures memberlist without its compression, which trades CPU time for bytes.
func (b *bench) largeRows() {
	load := oneChangePerSecond(b.size.large, b.size.load/3)
	load.warmUp = 5 * time.Second // memberlist's queues fill, and nekton's batches begin
	s := b.compareSteady(kinds, load)
	b.allSteadyRows("{large} members, each 1 change/s: ", s)

	s[0] = b.measureSteady(tunedMemberlist(func(c *memberlist.Config) { c.EnableCompression = false }), load)
	const what = "{large} members, memberlist without compression: "
	b.figure(what+"bytes per node and second", bytes, func(i int) float64 { return s[i].Bytes })
	b.unranked(what+"CPU time per node and second", duration, func(i int) float64 { return s[i].CPU })
}

// randomName has the form of a UUID, and compresses as badly.
func randomName(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

func withKey() [2]kind {
	key := make([]byte, 32)
	return [2]kind{
		tunedMemberlist(func(c *memberlist.Config) { c.SecretKey = key }),
		tunedNekton(func(c *nekton.Config) { c.Keys = [][]byte{key} }),
	}
}

func withGossipInterval(interval time.Duration) [2]kind {
	return [2]kind{
		tunedMemberlist(func(c *memberlist.Config) { c.GossipInterval = interval }),
		startNekton(nekton.Timing{GossipInterval: interval}),
	}
}

// conditionRows measures steady change where the defaults on a perfect network might flatter one library. Names and keys leave the
// number of packets as it is.
func (b *bench) conditionRows() {
	usual := oneChangePerSecond(b.size.members, b.size.load/2)
	for _, loss := range []float64{0.05, 0.2} {
		lossy := usual
		lossy.loss = loss
		what, s := "1 change/s, "+percent(loss)+" UDP loss: ", b.compareSteady(kinds, lossy)
		b.steadyRows(what, s)
		b.packetRow(what, s)
	}
	named := usual
	named.rename = randomName
	b.steadyRows("1 change/s, random names of 36 characters: ", b.compareSteady(kinds, named))
	b.steadyRows("1 change/s, encrypted: ", b.compareSteady(withKey(), usual))
}

// tunedRows compares the libraries with settings at which they send about as many bytes.
func (b *bench) tunedRows() {
	load := oneChangePerSecond(b.size.members, b.size.load/2)
	load.warmUp = 10 * time.Second // ten of the longer intervals
	oneTarget := tunedMemberlist(func(c *memberlist.Config) { c.GossipNodes, c.GossipInterval = 1, 250*time.Millisecond })
	for _, c := range []struct {
		what   string
		starts [2]kind
	}{
		{"1 change/s, memberlist tuned to nekton's bytes: ", [2]kind{oneTarget, kinds[1]}},
		{"1 change/s, both tuned to few bytes: ", [2]kind{withGossipInterval(2 * time.Second)[0], withGossipInterval(time.Second)[1]}},
	} {
		s := b.compareSteady(c.starts, load)
		b.steadyRows(c.what, s)
		b.packetRow(c.what, s)
	}
	var delays [2][]float64
	for i, start := range withGossipInterval(10 * time.Millisecond) {
		b.virtual(func(t *testing.T) {
			c := newCluster(t, start, b.size.members)
			defer c.stop()
			pause()
			delays[i] = changeOneByOne(t, c.all)
		})
	}
	b.times("One metadata change, with a `GossipInterval` of 10 ms", func(i int) []float64 { return delays[i] })
}
