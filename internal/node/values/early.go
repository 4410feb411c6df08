package values

import (
	"bytes"
	"slices"
	"time"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim/member"
)

// early holds the metadata of processes that are not listed yet. A process is listed when it has answered a ping, and its metadata
// usually arrives before that.
type early struct {
	pieces map[string][]earlyPiece // by member
	bytes  int
}

// An earlyPiece is a delta or a digest.
type earlyPiece struct {
	piece    []byte
	isDigest bool
	from     string // from and forward are the arguments for Replicator.merge
	forward  bool
	since    time.Duration
}

const (
	// maxEarlyBytes limits all pieces together. A push-pull later fetches what was not kept.
	maxEarlyBytes = 16 << 20

	earlyOverhead = 100              // bytes that a piece takes besides its own
	earlyTTL      = 10 * time.Second // how long a piece is kept at least
)

// keep stores a copy of a piece, if there is room.
func (e *early) keep(name string, p earlyPiece) {
	if size := len(p.piece) + earlyOverhead; e.bytes+size <= maxEarlyBytes {
		p.piece = bytes.Clone(p.piece)
		e.pieces[name] = append(e.pieces[name], p)
		e.bytes += size
	}
}

// take removes and returns the pieces of a member.
func (e *early) take(name string) []earlyPiece {
	taken := e.pieces[name]
	delete(e.pieces, name)
	for _, p := range taken {
		e.bytes -= len(p.piece) + earlyOverhead
	}
	return taken
}

// hasDelta reports whether a delta of a process is held.
func (e *early) hasDelta(name string, life member.Life) bool {
	return slices.ContainsFunc(e.pieces[name], func(p earlyPiece) bool {
		_, of, _ := store.About(p.piece)
		return !p.isDigest && of == life
	})
}

// digest returns the latest digest that is held of a member, or nil.
func (e *early) digest(name string) []byte {
	for _, p := range slices.Backward(e.pieces[name]) {
		if p.isDigest {
			return p.piece
		}
	}
	return nil
}

// expire drops the pieces that are older than earlyTTL.
func (e *early) expire(now time.Duration) {
	for name, pieces := range e.pieces {
		for len(pieces) > 0 && now-pieces[0].since >= earlyTTL {
			e.bytes -= len(pieces[0].piece) + earlyOverhead
			pieces[0], pieces = earlyPiece{}, pieces[1:]
		}
		e.pieces[name] = pieces
		if len(pieces) == 0 {
			delete(e.pieces, name)
		}
	}
	if len(e.pieces) == 0 {
		e.pieces = map[string][]earlyPiece{} // A map never shrinks, and a join fills this one with all members.
	}
}
