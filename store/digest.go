package store

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/types"
)

// A digest summarizes how much of a map a store holds, without keys or values:
//
//	generation │ boot │ complete │ newest
//
// The replica has all changes up to the version complete, and newest is the highest version it knows of. An empty digest means
// that the store holds nothing.
type digest struct {
	life             Life
	complete, newest Version
}

// AppendDigest appends a digest, which summarizes how much of the map of id the store holds. It appends nothing if the
// store knows of no changes to that map.
func (s *Store) AppendDigest(b []byte, id types.NodeId) []byte {
	if r := s.records[id]; r != nil && r.newest > 0 {
		for _, n := range []uint64{r.life.Generation, r.life.Boot, uint64(r.complete), uint64(r.newest)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	return b
}

// parseDigest reads a digest.
func parseDigest(b []byte) (digest, error) {
	if len(b) == 0 {
		return digest{}, nil
	}
	r := reader{fields.Reader{B: b}}
	d := digest{life: r.life(), complete: Version(r.Number()), newest: Version(r.Number())}
	if r.Bad || len(r.B) > 0 || d.newest < d.complete {
		return digest{}, fmt.Errorf("%w digest of %d bytes", ErrMalformed, len(b))
	}
	return d, nil
}

// Compare compares the local replica of id with a peer's digest. It returns -1 if the peer has changes that this store
// is missing, otherwise +1 if the peer is missing changes, otherwise 0. The only error is [ErrMalformed].
func (s *Store) Compare(id types.NodeId, digest []byte) (int, error) {
	d, err := parseDigest(digest)
	if err != nil {
		return 0, err
	}
	r := s.records[id]
	if r == nil {
		r = &record{}
	}
	if d.newest == 0 && r.life.Compare(d.life) < 0 {
		return 0, nil // the peer knows a later instance, which has published nothing
	}
	if r.newest == 0 || d.newest == 0 {
		return cmp.Compare(r.newest, d.newest), nil
	}
	return cmp.Or(r.life.Compare(d.life), cmp.Compare(r.complete, d.complete), cmp.Compare(r.newest, d.newest)), nil
}
