// Package diffstore is the seam between package store and a node, which sends differences of more sizes than the store's public API does.
// Those depend on what each peer reads and on requests for missing bases, so they are of no use to an application that has only a store.
package diffstore

import (
	"iter"

	"github.com/nekton-go/nekton/types"
)

// A Level says which differences a delta may have. Each level includes the lower ones.
type Level uint8

// These are the levels.
const (
	None    Level = iota // whole values
	MidSize              // values of 1,400 bytes to 64 KiB, as in the exported methods of package store
	AnySize
)

// AnySizeMark precedes the steps of an entry that needs the level AnySize. No step begins with this byte, because no base has version 0.
const AnySizeMark = 0

// LevelOf returns the level that a reader needs for an entry of a delta.
func LevelOf(version uint64, value []byte) Level {
	switch {
	case version != 0:
		return None
	case len(value) > 0 && value[0] == AnySizeMark:
		return AnySize
	}
	return MidSize
}

// A Store has the further methods of a store.Store. Its deltas are for store.Store.MergeDiffs.
type Store interface {
	// News is AppendNews for receivers of a level. A value that fits no packet is left out if its differences exceed longest bytes.
	News(id types.NodeId, copies, room, longest int, level Level) []byte

	// Delta is AppendDelta for a receiver of a level.
	Delta(id types.NodeId, digest []byte, level Level) []byte

	// KeyDelta returns a delta of the level AnySize that updates one key from the version held. It returns nil if there is no later version,
	// or if the delta exceeds room bytes.
	KeyDelta(id types.NodeId, key types.StoreKey, held uint64, room int) []byte

	// HasDiff reports whether the latest change of a map is kept as a difference.
	HasDiff(id types.NodeId) bool

	// Held returns the version up to which the store needs no change of a key.
	Held(id types.NodeId, key types.StoreKey) uint64

	// Skipped yields the keys whose differences MergeDiffs has not applied from a delta, with the versions that those lead to.
	Skipped(delta []byte) iter.Seq2[types.StoreKey, uint64]
}

// A Seam is embedded in store.Store. It has no exported fields or methods, so it adds nothing to that API.
type Seam struct{ open func() Store }

// NewSeam returns the Seam of a new store.
func NewSeam(open func() Store) Seam { return Seam{open} }

func (s Seam) openSeam() Store { return s.open() }

// Open returns the further methods of a *store.Store, which keeps the differences of all sizes from then on.
func Open(s interface{ openSeam() Store }) Store { return s.openSeam() }
