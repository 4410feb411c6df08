package store

import (
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/types"
)

// published is a store whose record has n keys with values of 32 bytes, and a
// replica that is equal.
func published(b *testing.B, n int) (owner, replica *Store) {
	owner, replica = newStore(b, "owner"), newStore(b, "replica")
	for i := range n {
		if err := owner.Set(wall, types.StoreKey(fmt.Sprintf("key-%d", i)), make([]byte, 32)); err != nil {
			b.Fatal(err)
		}
	}
	merge(b, replica, news(owner))
	return owner, replica
}

// A change of one key and the news of it, at the owner.
func BenchmarkSetAndNews(b *testing.B) {
	for _, n := range []int{1, 100, 10000} {
		b.Run(fmt.Sprintf("keys=%d", n), func(b *testing.B) {
			owner, _ := published(b, n)
			value := make([]byte, 32)
			buf := make([]byte, 0, 1400)
			b.ReportAllocs()
			for b.Loop() {
				if err := owner.Set(wall, "key-0", value); err != nil {
					b.Fatal(err)
				}
				buf = owner.AppendNews(buf[:0], "owner", 1, 700)
			}
			b.ReportMetric(float64(len(buf)), "wire-B/op")
		})
	}
}

// A rumour that is news, at a replica; the owner's part is in it.
func BenchmarkMergeNews(b *testing.B) {
	for _, n := range []int{1, 100, 10000} {
		b.Run(fmt.Sprintf("keys=%d", n), func(b *testing.B) {
			owner, replica := published(b, n)
			value := make([]byte, 32)
			buf := make([]byte, 0, 1400)
			b.ReportAllocs()
			for b.Loop() {
				_ = owner.Set(wall, "key-0", value)
				buf = owner.AppendNews(buf[:0], "owner", 1, 700)
				if m, err := replica.Merge(buf, true); !m.News || err != nil {
					b.Fatal(m, err)
				}
			}
		})
	}
}

// A rumour that is known, which is most of what arrives.
func BenchmarkMergeKnown(b *testing.B) {
	owner, replica := published(b, 20)
	set(b, owner, "key-0", "1")
	rumour := news(owner)
	merge(b, replica, rumour)
	b.ReportAllocs()
	for b.Loop() {
		if m, err := replica.Merge(rumour, true); m.News || err != nil {
			b.Fatal(m, err)
		}
	}
}

// The whole record for a node that has nothing: both sides.
func BenchmarkWholeRecord(b *testing.B) {
	for _, n := range []int{10, 1000} {
		b.Run(fmt.Sprintf("keys=%d", n), func(b *testing.B) {
			owner, _ := published(b, n)
			b.ReportAllocs()
			var size int
			for b.Loop() {
				delta := owner.AppendDelta(nil, "owner", nil)
				merge(b, newStore(b, "joiner"), delta)
				size = len(delta)
			}
			b.ReportMetric(float64(size), "wire-B/op")
		})
	}
}

func BenchmarkHash(b *testing.B) {
	_, replica := published(b, 1)
	b.ReportAllocs()
	for b.Loop() {
		_ = replica.Hash("owner")
	}
}
