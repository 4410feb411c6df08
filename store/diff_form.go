package store

import "github.com/nekton-go/nekton/types"

// This file decides whether an entry is sent as steps or whole.

// A value of at least minLargeValue bytes fits no packet.
const minLargeValue = 1400

// AppendNewsDiffs is [Store.AppendNews] for a receiver that calls [Store.MergeDiffs].
func (s *Store) AppendNewsDiffs(b []byte, id types.NodeId, copies, room int) []byte {
	return s.appendNews(b, id, copies, room, func(r *record, e *entry, _ Version) entry {
		c := s.chains.of(r, e)
		short := c.since(e, c.gossiped) // the receivers probably hold what was gossiped before
		isLarge := len(e.value) >= minLargeValue
		switch {
		case !isLarge && c.isBaseUnsent && r.headLen()+e.wireLen() <= room:
			return *e // each receiver would have to ask for the base
		case isLarge && len(short.value) > s.maxNewsDiffs:
			return *e
		}
		return short
	})
}

// LimitNewsDiffs makes [Store.AppendNewsDiffs] use the differences of a value that fits no packet only if they take at most size bytes.
// Longer ones are left to anti-entropy. There is no limit until the first call.
func (s *Store) LimitNewsDiffs(size int) { s.maxNewsDiffs = size }

// AppendDeltaDiffs is [Store.AppendDelta] for a receiver that calls [Store.MergeDiffs]. If the result leaves [Merged.More] set there, the
// receiver needs that of AppendDelta.
func (s *Store) AppendDeltaDiffs(b []byte, id types.NodeId, digest []byte) []byte {
	return s.appendLacking(b, id, digest, func(r *record, e *entry, complete Version) entry {
		return s.chains.of(r, e).since(e, complete)
	})
}

// HasDiff reports whether the latest change of the map of id is kept as a difference.
func (s *Store) HasDiff(id types.NodeId) bool {
	if r := s.records[id]; r != nil {
		for latest := range r.versions.Backward() {
			return len(s.chains.of(r, latest).steps) > 0
		}
	}
	return false
}

// since returns what to send of the chain's entry e, to a replica that has the key's changes up to the version held.
func (c chain) since(e *entry, held Version) entry {
	needed := c.steps.after(held)
	if first, _ := needed.cut(); len(needed) == 0 || first.base > held {
		return *e
	}
	return entry{key: e.key, version: stepsVersion, value: needed}
}
