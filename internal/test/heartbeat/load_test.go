package heartbeat_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func isLong() bool { return os.Getenv("NEKTON_LONG") != "" }

// In a load, each node changes its value once per period, at a random phase.
type load struct {
	api         string
	nodes, size int

	changed int           // bytes; by default 25
	period  time.Duration // by default 2 s
	window  time.Duration // how long the measurement takes; by default 20 s

	// isInStep says that all nodes have the same phase, as when they follow the wall clock.
	isInStep bool

	// gossipInterval replaces the default of package gossip.
	gossipInterval time.Duration

	// sites has a letter for each node's failure domain, if there are any.
	sites string

	// network is called before the nodes start, and fault when the measurement begins.
	network, fault func(c *cluster)

	// isCutOff says that the fault isolates the collector, so the delays from and to that node do not count.
	isCutOff bool

	keys [][]byte
}

// A cost is per node and second. Bytes and packets include estimates for headers and TCP segments.
type cost struct{ bytes, udpBytes, packets, connections float64 }

const udpHeaders = 42 // bytes, with Ethernet

func (n *node) spent() cost {
	const tcpHeaders, segmentSize, segmentsPerConnection = 66, 1400, 12
	s := n.stats()
	connections := float64(n.dials.Load())
	segments := segmentsPerConnection*connections + float64(s.TCPBytesSent)/segmentSize
	udpBytes := float64(s.BytesSent + udpHeaders*s.PacketsSent)
	return cost{udpBytes + float64(s.TCPBytesSent) + tcpHeaders*segments, udpBytes, float64(s.PacketsSent) + segments, connections}
}

// A result has the mean cost of a load, except that udpBytes is that of the busiest node.
type result struct {
	cost

	// delays says, in ascending order, how long each reader has waited for each version or a later one.
	delays []time.Duration
}

func (r result) delay(percentile int) time.Duration {
	return r.delays[(len(r.delays)-1)*percentile/100]
}

func (r result) String() string {
	return fmt.Sprintf("%7.2f kB (UDP at most %6.2f) %6.1f packets %4.2f connections, delays %4d /%5d /%5d ms", r.bytes/1000,
		r.udpBytes/1000, r.packets, r.connections, r.delay(50).Milliseconds(), r.delay(99).Milliseconds(), r.delay(100).Milliseconds())
}

// A run plays a load. Its values are random bytes, of which the header and two gauges change:
//
//	checksum 4 │ beat 2 │ owner 1 │ … │ gauge │ … │ gauge
type run struct {
	*cluster

	// starts has the time of each node's beat 0. The beats from warmUp to before end are measured.
	starts      []time.Time
	warmUp, end int

	mu     sync.Mutex // guards delays
	delays []time.Duration
}

const header = 7

func (r *run) due(owner, beat int) time.Time {
	return r.starts[owner].Add(time.Duration(beat) * r.load.period)
}

func (r *run) write(owner int) {
	random := rand.NewChaCha8([32]byte{byte(owner)})
	value := make([]byte, r.load.size)
	_, _ = random.Read(value)
	gauge := (min(r.load.changed, r.load.size) - header + 1) / 2
	for beat := range r.end {
		time.Sleep(time.Until(r.due(owner, beat)))
		value = bytes.Clone(value)
		_, _ = random.Read(value[(header+len(value))/2-gauge:][:gauge])
		_, _ = random.Read(value[len(value)-gauge:])
		binary.BigEndian.PutUint16(value[4:], uint16(beat))
		value[6] = byte(owner)
		binary.BigEndian.PutUint32(value, crc32.ChecksumIEEE(value[4:]))
		r.nodes[owner].publish(value)
	}
}

// read times the values of the owners from firstOwner on, and checks all.
func (r *run) read(reader, firstOwner int) {
	latest := make([]int, len(r.nodes))
	r.nodes[reader].watch(func(value []byte) {
		beat, owner := int(binary.BigEndian.Uint16(value[4:])), int(value[6])
		if binary.BigEndian.Uint32(value) != crc32.ChecksumIEEE(value[4:]) || beat < latest[owner] {
			r.t.Errorf("node %d reads a value that is corrupt or outdated", reader)
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		for awaited := max(latest[owner]+1, r.warmUp); awaited <= beat && owner != reader && owner >= firstOwner; awaited++ {
			r.delays = append(r.delays, time.Since(r.due(owner, awaited)))
		}
		latest[owner] = beat
	})
}

// awaitDelays returns count delays. A value that has not arrived after a minute counts with that time.
func (r *run) awaitDelays(count int) (delays []time.Duration) {
	for end := time.Now().Add(time.Minute); len(delays) < count && time.Now().Before(end); {
		time.Sleep(time.Second / 2)
		r.mu.Lock()
		delays = slices.Clone(r.delays)
		r.mu.Unlock()
	}
	delays = append(delays, slices.Repeat([]time.Duration{time.Minute}, count-len(delays))...)
	slices.Sort(delays)
	return delays
}

func (c *cluster) costOver(window time.Duration) (total cost) {
	var before []cost
	for _, n := range c.nodes {
		before = append(before, n.spent())
	}
	time.Sleep(window)
	nodeSeconds := float64(len(c.nodes)) * window.Seconds()
	for i, n := range c.nodes {
		after := n.spent()
		total.bytes += (after.bytes - before[i].bytes) / nodeSeconds
		total.packets += (after.packets - before[i].packets) / nodeSeconds
		total.connections += (after.connections - before[i].connections) / nodeSeconds
		total.udpBytes = max(total.udpBytes, (after.udpBytes-before[i].udpBytes)/window.Seconds())
	}
	return total
}

func (l load) measure(t *testing.T) (measured result) {
	const maxReaders = 8 // more would only take CPU time
	l.changed = cmp.Or(l.changed, 25)
	l.period = cmp.Or(l.period, 2*time.Second)
	l.window = cmp.Or(l.window, 20*time.Second)
	synctest.Test(t, func(t *testing.T) {
		r := &run{cluster: newCluster(t, l), warmUp: max(int(12*time.Second/l.period), 2)}
		r.end = r.warmUp + int(l.window/l.period)
		for range l.nodes {
			phase := rand.N(l.period)
			if l.isInStep {
				phase = 0
			}
			r.starts = append(r.starts, time.Now().Add(phase))
		}
		first := 0
		if l.isCutOff {
			first = 1
		}
		readers := min(maxReaders, l.nodes-first)
		for i := range readers {
			go r.read(first+i, first)
		}
		for owner := range l.nodes {
			go r.write(owner)
		}
		time.Sleep(time.Duration(r.warmUp) * l.period)
		if l.fault != nil {
			l.fault(r.cluster)
		}
		measured.cost = r.costOver(l.window)
		measured.delays = r.awaitDelays(readers * (l.nodes - first - 1) * (r.end - r.warmUp))
	})
	return measured
}
