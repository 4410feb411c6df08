package store

import (
	"iter"

	"github.com/nekton-go/nekton/internal/diffstore"
	"github.com/nekton-go/nekton/types"
)

// seam is an alias, so that the embedded field of Store is not exported.
type seam = diffstore.Seam

// A nodeStore implements [diffstore.Store], which documents its methods.
type nodeStore struct{ *Store }

func (s *Store) openForNode() diffstore.Store {
	s.keepsAnySize = true
	return nodeStore{s}
}

func (s nodeStore) News(id types.NodeId, copies, room, longest int, level diffstore.Level) []byte {
	return s.appendNews(nil, id, copies, room, s.chains.asNews(level, room, longest))
}

func (s nodeStore) Delta(id types.NodeId, digest []byte, level diffstore.Level) []byte {
	return s.appendLacking(nil, id, digest, s.chains.asRepair(level))
}

func (s nodeStore) KeyDelta(id types.NodeId, key types.StoreKey, held uint64, room int) []byte {
	e := s.Map(id).find(string(key))
	if e == nil || e.version <= Version(held) {
		return nil
	}
	r := s.records[id]
	sent := s.chains.of(r, e).since(e, Version(held), diffstore.AnySize)
	if r.headLen()+sent.wireLen() > room {
		return nil
	}
	return appendEntry(s.appendHeaderFor(nil, r, []*entry{e}), sent)
}

func (s nodeStore) HasDiff(id types.NodeId) bool {
	if r := s.records[id]; r != nil {
		for latest := range r.versions.Backward() {
			return len(s.chains.of(r, latest).steps) > 0
		}
	}
	return false
}

func (s nodeStore) Held(id types.NodeId, key types.StoreKey) uint64 {
	_, held, _ := s.Version(id)
	if e := s.Map(id).find(string(key)); e != nil {
		held = max(held, e.version)
	}
	return uint64(held)
}

func (s nodeStore) Skipped(delta []byte) iter.Seq2[types.StoreKey, uint64] {
	return func(yield func(types.StoreKey, uint64) bool) {
		d, ok := parseHeader(delta)
		if !ok || !hasSteps(d.entries) {
			return
		}
		for len(d.entries.B) > 0 {
			key, version, value := d.entries.entry()
			if version != stepsVersion {
				continue
			}
			last := uint64(stepsIn(value).version())
			if last > s.Held(types.NodeId(d.id), types.StoreKey(key)) && !yield(types.StoreKey(key), last) {
				return
			}
		}
	}
}
