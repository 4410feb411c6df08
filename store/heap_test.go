package store

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/nekton-go/nekton/types"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// The limits count Store.Size, so they bound the heap only if a replica takes no more than that.
func TestKeysTakeNoMoreHeapThanTheLimitsCount(t *testing.T) {
	for _, keys := range []int{10, 40, 1000} {
		t.Run(fmt.Sprint("keys=", keys), func(t *testing.T) {
			var deltas [][]byte
			for i := range 10_000 / keys {
				id := types.NodeId(fmt.Sprint("node-", i))
				owner := newStore(t, id)
				for key := range keys {
					set(t, owner, fmt.Sprint("tag-", key), "fourteen bytes")
				}
				deltas = append(deltas, owner.AppendDelta(nil, id, nil))
			}
			replicas := newStore(t, "self")
			before := liveHeap()
			for _, delta := range deltas {
				if _, err := replicas.Merge(delta, false); err != nil {
					t.Fatal(err)
				}
			}
			if heap := liveHeap() - before; heap > replicas.bytes {
				t.Errorf("maps of %d keys take %d bytes, and count as %d", keys, heap, replicas.bytes)
			}
			runtime.KeepAlive(deltas)
		})
	}
}
