package store_test

import (
	"fmt"
	"time"

	"github.com/nekton-go/nekton/store"
)

// Changes are gossiped in UDP packets, and each key is merged by its own version. Hashes reveal a lost
// change, and an exchange of digest and delta repairs it.
func Example() {
	wall := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	a, _ := store.New(store.Config{Self: "a"})
	a.Begin("a", store.Life{Boot: uint64(wall.UnixMilli())}) // tells this process from earlier ones
	b, _ := store.New(store.Config{Self: "b"})
	const room = 1400 // bytes available in a packet

	_ = a.Set(wall, "color", []byte("red"))
	_ = a.AppendNews(nil, "a", 1, room) // this packet is lost
	_ = a.Set(wall, "size", []byte("large"))
	merged, err := b.Merge(a.AppendNews(nil, "a", 1, room), true)
	size, _ := b.Get("a", "size")
	fmt.Printf("size is %s: changed %v, error %v\n", size, merged.News, err)

	if a.Hash("a") != b.Hash("a") {
		_, err = b.Merge(a.AppendDelta(nil, "a", b.AppendDigest(nil, "a")), true)
	}
	fmt.Println("error", err, "- hashes are equal:", a.Hash("a") == b.Hash("a"))
	for key, value := range b.Entries("a") {
		fmt.Printf("%s = %s\n", key, value)
	}
	// Output:
	// size is large: changed true, error <nil>
	// error <nil> - hashes are equal: true
	// color = red
	// size = large
}

// Each process calls Begin with a higher Life than its predecessor's. Its versions start at 1 again, so a replica would otherwise
// ignore them.
func ExampleStore_Begin() {
	wall := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	replica, _ := store.New(store.Config{Self: "b"})
	for boot, color := range []string{"red", "blue"} {
		owner, _ := store.New(store.Config{Self: "a"})
		owner.Begin("a", store.Life{Boot: uint64(boot + 1)}) // in a program, the start time
		_ = owner.Set(wall, "color", []byte(color))

		_, err := replica.Merge(owner.AppendDelta(nil, "a", replica.AppendDigest(nil, "a")), false)
		value, _ := replica.Get("a", "color")
		fmt.Printf("%s, error %v\n", value, err)
	}
	// Output:
	// red, error <nil>
	// blue, error <nil>
}
