// Package heartbeat has a realistic record for tests and benchmarks. Like the one that openstorage publishes every 2 s, it has a few gauges
// that always change, and an inventory with maps that rarely does.
//
// Its own tests measure what heartbeats cost in packages nekton and gossip, by size and under faults. NEKTON_LONG=1 runs all sizes.
package heartbeat

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// A Record describes a storage node.
type Record struct {
	Node, Beat             int
	Time                   time.Time
	CPU                    float64
	UsedMemory, FreeMemory uint64
	Disks                  map[string]Disk
	Details                map[string]any
}

// A Disk is a part of a Record.
type Disk struct {
	ID         string
	Size, Used uint64
	Labels     map[string]string
}

// UsualDisks is the number of disks with which a record takes about 4 kB.
const UsualDisks = 11

// New returns a node's record at a beat. It depends only on the arguments, so a reader can check every field. The usage of the disks
// changes with every 15th beat.
func New(node, beat, disks int) Record {
	const memory, diskSize = 128 << 30, 2 << 40
	inventory := rand.New(rand.NewPCG(uint64(node), 0))
	usage := rand.New(rand.NewPCG(uint64(node), 1<<32+uint64(node+beat)/15))
	gauges := rand.New(rand.NewPCG(uint64(node), 2<<32+uint64(beat)))
	r := Record{
		Node: node, Beat: beat, Time: time.Unix(1.7e9+2*int64(beat), gauges.Int64N(1e9)),
		CPU: 100 * gauges.Float64(), UsedMemory: gauges.Uint64N(memory), Disks: map[string]Disk{}, Details: map[string]any{},
	}
	r.FreeMemory = memory - r.UsedMemory
	for i := range disks {
		disk := Disk{ID: randomID(inventory), Size: diskSize, Used: usage.Uint64N(diskSize), Labels: map[string]string{}}
		for _, label := range []string{"class", "medium", "pool", "rack", "vendor", "zone"} {
			disk.Labels["storage.example.com/"+label] = fmt.Sprint(label, "-", inventory.IntN(100))
		}
		r.Disks[fmt.Sprint("/dev/disk", i)] = disk
		r.Details[fmt.Sprint("volume-", i)] = randomID(inventory)
	}
	return r
}

func randomID(rng *rand.Rand) string { return fmt.Sprintf("%016x%016x", rng.Uint64(), rng.Uint64()) }
