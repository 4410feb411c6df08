package values

import (
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/types"
)

// DiffReaders says which processes have announced that they read the differences of large values.
type DiffReaders interface {
	// ReadsDiffs reports whether a member's process with that swim.Mark has.
	ReadsDiffs(name string, mark uint32) bool
	// AllReadDiffs reports whether all live members have.
	AllReadDiffs() bool
}

// diffs decides where large values travel as differences, and limits the work for those that arrive.
type diffs struct {
	readers DiffReaders

	// budget is how many bytes of values the current packet or frame may still rebuild. A push-pull fetches the others.
	budget int

	// failed has the members whose differences have not led to their values. A fetch would bring the same ones again, so the next one asks
	// for whole values.
	failed map[string]bool
}

// BeginMessage renews the budget for differences. Call it for each packet and each frame.
func (r *Replicator) BeginMessage() { r.diffs.budget = store.MaxDelta }

// maxCrowdedDiffs is the size in bytes of the largest delta with differences in a crowded round. It is that of a few notices.
const maxCrowdedDiffs = 200

// news returns a member's queued changes for some packets. Gossip has differences only if all members read them, because any other member
// would interrupt their way through the graph.
//
// In crowded rounds, a long difference would wait at every hop. A notice takes its place then, and one push-pull fetches many of them.
func (r *Replicator) news(name string, copies, room int, packets ...*swim.Packet) []byte {
	for _, p := range packets {
		if !r.diffs.readers.AllReadDiffs() || !r.diffs.readers.ReadsDiffs(p.To.Name, p.For) {
			return r.store.AppendNews(nil, types.NodeId(name), copies, room)
		}
	}
	if r.fresh.isCrowded {
		if others := r.store.AppendNews(nil, types.NodeId(name), copies, room); len(others) > 0 {
			return others
		}
		room = min(room, maxCrowdedDiffs)
	}
	return r.store.AppendNewsDiffs(nil, types.NodeId(name), copies, room)
}

// takesDiffs reports whether the answer to a frame may have differences. A ping fetches the final metadata of a member that has left, and
// has little time for a second attempt.
func (r *Replicator) takesDiffs(f *swim.Frame) bool {
	_, wantsWhole := entries.Find(f.State, entries.Whole)
	return f.Kind != swim.FramePing && !wantsWhole && r.diffs.readers.ReadsDiffs(f.From.Name, swim.Mark(f.From.Name, f.From.Stamp.Life))
}

// noteFetched takes the result of merging a requested delta.
func (d *diffs) noteFetched(merged store.Merged) {
	if merged.More {
		d.failed[string(merged.ID)] = true
	} else {
		delete(d.failed, string(merged.ID))
	}
}
