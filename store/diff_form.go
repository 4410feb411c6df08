package store

import "github.com/nekton-go/nekton/internal/diffstore"

// This file decides whether an entry is sent as steps or whole.

// At the level MidSize, which the exported methods have, only values of these sizes in bytes have differences. A smaller value may fit a
// packet, and then has to arrive without TCP even if its base was lost.
const (
	minMidSize = 1400
	maxMidSize = 64 << 10
)

// At that level, gossip carries steps of at most 1/midSizeShare of the size of their value.
const midSizeShare = 8

// levelFor returns the level that a reader needs for the difference between two values.
func levelFor(base, value []byte) diffstore.Level {
	if min(len(base), len(value)) >= minMidSize && max(len(base), len(value)) <= maxMidSize {
		return diffstore.MidSize
	}
	return diffstore.AnySize
}

// since returns what to send of the chain's entry e, to a replica of a level that has the key's changes up to the version held.
func (c chain) since(e *entry, held Version, level diffstore.Level) entry {
	needed := c.steps.after(held)
	first, _ := needed.cut()
	switch {
	case len(needed) == 0 || first.base > held || level == diffstore.None:
		return *e
	case first.version > c.lastAnySize:
		return entry{key: e.key, version: stepsVersion, value: needed}
	case level == diffstore.AnySize:
		return entry{key: e.key, version: stepsVersion, value: append([]byte{diffstore.AnySizeMark}, needed...)}
	}
	return *e
}

// asRepair returns the form of entries for a replica that has sent its digest.
func (cs *chains) asRepair(level diffstore.Level) form {
	return func(r *record, e *entry, complete Version) entry { return cs.of(r, e).since(e, complete, level) }
}

// asNews returns the form of entries for gossip, whose receivers probably hold what was gossiped before.
func (cs *chains) asNews(level diffstore.Level, room, longest int) form {
	return func(r *record, e *entry, _ Version) entry {
		c := cs.of(r, e)
		short := c.since(e, c.gossiped, level)
		mayFitPacket := len(e.value) < minMidSize
		switch {
		case mayFitPacket && c.isBaseUnsent && r.headLen()+e.wireLen() <= room:
			return *e // each receiver would have to ask for the base
		case !mayFitPacket && len(short.value) > longest:
			return *e
		case level == diffstore.MidSize && len(short.value) > len(e.value)/midSizeShare:
			return *e
		}
		return short
	}
}
