package store

import (
	"bytes"
	"errors"

	"github.com/nekton-go/nekton/types"
)

// Merged is the result of [Store.Merge].
type Merged struct {
	// ID is the owner of the map, or empty if the delta was empty or malformed.
	ID types.NodeId
	// News reports whether the local replica changed.
	News bool
	// More reports whether the sender has changes that are still missing here.
	More bool
	// Invented reports whether the delta had changes to this node's own map that this node never made.
	Invented bool
}

// Merge applies a delta from another store. Each key is merged by its own version, even if earlier changes were missed:
//
//   - Changes at or below the version up to which the replica is complete are ignored, because their keys may have been
//     deleted and the tombstones discarded.
//   - Above that version, the newer change to a key wins.
//
// If tell is true, the applied changes are queued for [Store.AppendNews] to gossip on.
//
// An empty delta, which the Append methods return if there is nothing to send, changes nothing.
//
// A later process instance supersedes an earlier one. This node's own map is never changed. The error is
// [ErrMalformed], or a [*LimitError] if an entry was skipped; in that case the other entries were applied.
func (s *Store) Merge(b []byte, tell bool) (Merged, error) {
	if len(b) == 0 {
		return Merged{}, nil
	}
	d, err := parseDelta(b)
	if err != nil {
		return Merged{}, err
	}
	r := s.records[types.NodeId(d.id)]
	if r == nil {
		r = &record{id: types.NodeId(d.id), life: d.life}
	}
	m := Merged{ID: r.id}
	if r == s.own && d.life == r.life {
		m.Invented = d.newest() > r.newest
	}
	if r == s.own || d.life.Compare(r.life) < 0 {
		return m, nil
	}
	was := s.Hash(r.id)
	if d.life != r.life {
		s.Drop(r.id)
		r = &record{id: r.id, life: d.life}
	}
	s.records[r.id] = r

	known, follows := r.whole, d.from <= r.whole
	if d.all && !follows && d.to > r.whole {
		// Some local keys may have been deleted and their tombstones discarded, so the delta replaces everything in its
		// range.
		for e := range r.entries.All() {
			if e.version <= d.to {
				s.take(r, e)
			}
		}
		known, follows, r.floor = 0, true, d.from
	}
	if !follows {
		s.miss(r, d.from)
	}
	newest, full := max(d.from, d.to), false // once full, only existing keys can change
	for len(d.entries.B) > 0 {
		key, version, value, deleted := d.entries.entry()
		newest = max(newest, version)
		if held := r.entries.Get(string(key)); version <= known || held != nil && held.version >= version || held == nil && full {
			continue
		}
		e := &entry{key: types.StoreKey(key), version: version, value: value, deleted: deleted}
		if refused := s.checkReplica(r, e); refused != nil {
			err, follows, r.refused = refused, false, max(r.refused, version)
			full = full || errors.Is(err, ErrRecordTooLarge) || errors.Is(err, ErrStoreFull)
			continue
		}
		e.value = bytes.Clone(value) // it aliased the delta until now
		s.put(r, e, tell)
		m.News = true
	}
	if follows {
		r.whole = max(r.whole, d.to)
	}
	m.News = m.News || s.Hash(r.id) != was
	if newest >= r.newest {
		r.newest, r.updated = newest, d.updated
	}
	s.forget(r)
	m.More = s.Lacks(r.id) && d.to > r.whole
	return m, err
}
