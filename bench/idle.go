package main

import (
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/bench/posix"
	"github.com/nekton-go/nekton/nektontest"
)

// A rest is what a node costs on loopback while nothing happens, per second.
type rest struct {
	cpu     float64 // seconds
	garbage float64 // bytes
}

func (b *bench) measureRest(start kind) rest {
	size := b.size
	all, _ := b.startOnLoopback(start)
	defer stopAll(all)
	knowsMost := func(m peer) bool { return m.known() >= size.members*9/10 } // memberlist misses some until its next push-pull
	until(b.T, time.Now(), all, knowsMost)
	time.Sleep(size.window) // until all news is told
	cpu, garbage := used()
	time.Sleep(size.window)
	moreCPU, moreGarbage := used()
	for _, m := range all {
		if !knowsMost(m) {
			b.Fatalf("a member knows %d of %d", m.known(), size.members)
		}
	}
	units := size.window.Seconds() * float64(size.members)
	return rest{(moreCPU - cpu) / units, (moreGarbage - garbage) / units}
}

// used is the CPU time of this process in seconds, and what it has ever allocated, in bytes.
func used() (cpu, garbage float64) {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return posix.CPUSeconds(), float64(m.TotalAlloc)
}

func (b *bench) idleRows() {
	var rests [2]rest
	for i, start := range kinds {
		rests[i] = b.measureRest(start)
	}
	b.figure("Idle: allocations per node and second", bytes, func(i int) float64 { return rests[i].garbage })
	b.figure("Idle: CPU time per node and second", duration, func(i int) float64 { return rests[i].cpu })
}

// lateAckBytes returns what an idle node among twelve sends per second, when round trips take longer than a protocol period.
func (b *bench) lateAckBytes(start kind) (sent float64) {
	b.virtual(func(t *testing.T) {
		c := newCluster(t, start, 12)
		defer c.stop()
		time.Sleep(calm)
		c.Delay(nektontest.Link{}, time.Second, time.Second)
		_, sent = c.traffic(calm)
	})
	return sent
}

func (b *bench) lateAckRows() {
	sent := [2]float64{b.lateAckBytes(kinds[0]), b.lateAckBytes(kinds[1])}
	b.figure("12 idle members, round trips of 2 s: bytes per node and second", bytes, func(i int) float64 { return sent[i] })
}
