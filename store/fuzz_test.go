package store

import (
	"errors"
	"testing"

	"github.com/nekton-go/nekton/types"
)

// No bytes make Merge panic, exceed a limit, or change anything without saying so;
// and what was taken in can be told to others.
func FuzzMerge(f *testing.F) {
	a := newStore(f, "x")
	set(f, a, "k", "1")
	set(f, a, "j", "2")
	first := news(a)
	a.Delete(wall, "k")
	f.Add(first, news(a))
	f.Add(raw("x", 2, 9, false, "j", 9, nil), raw("x", 3, 4, true, "k", 4, []byte("v")))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		cfg := Config{Self: "a", MaxKey: 20, MaxValue: 100, MaxRecord: 400}
		s := newStoreWith(t, cfg)
		for _, b := range [][]byte{first, second, first} {
			id, _, _ := About(b)
			was := s.Hash(types.NodeId(id))
			m, err := s.Merge(b, true)
			if changed := s.Hash(types.NodeId(id)) != was; changed && !m.News {
				t.Fatalf("%+v, %v, but it changed", m, err)
			}
			check(t, s)
		}
		cfg.Self = "b"
		other := newStoreWith(t, cfg)
		for id := range s.records {
			if delta := s.AppendDelta(nil, id, nil); id != "b" && len(delta) > 0 {
				merge(t, other, delta)
				if s.Hash(id) != other.Hash(id) || show(s, id) != show(other, id) {
					t.Fatalf("sent:\n%s\narrived:\n%s", dump(s, id), dump(other, id))
				}
			}
		}
	})
}

// No bytes make Compare or AppendDelta panic, and a store that lacks something gets a delta.
func FuzzDigest(f *testing.F) {
	a := newStore(f, "x")
	set(f, a, "k", "1")
	f.Add(a.AppendDigest(nil, "x"))
	f.Add([]byte{1, 0, 1, 9})
	f.Add([]byte{0x40, 0, 0, 0}) // a later life without values
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		s := newStore(t, "x")
		set(t, s, "k", "1")
		set(t, s, "j", "1")
		order, err := s.Compare("x", b)
		if err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		delta := s.AppendDelta(nil, "x", b)
		if (order > 0 && len(delta) == 0) || (err != nil && len(delta) > 0) {
			t.Fatalf("%x: order %d, error %v, delta %x", b, order, err, delta)
		}
		if len(delta) > 0 {
			merge(t, newStore(t, "other"), delta)
		}
	})
}

// What a store accepts, it can publish.
func FuzzSet(f *testing.F) {
	f.Add("key", []byte("value"), "", []byte(nil))
	f.Fuzz(func(t *testing.T, k1 string, v1 []byte, k2 string, v2 []byte) {
		cfg := Config{Self: "a", MaxKey: 40, MaxValue: 300, MaxRecord: 400}
		s := newStoreWith(t, cfg)
		for range 2 {
			_ = s.Set(wall, types.StoreKey(k1), v1)
			s.Delete(wall, types.StoreKey(k2))
			_ = s.Set(wall, types.StoreKey(k2), v2)
			check(t, s)
		}
		cfg.Self = "b"
		other := newStoreWith(t, cfg)
		if delta := s.AppendDelta(nil, "a", nil); len(delta) > 0 {
			merge(t, other, delta)
		}
		if show(s, "a") != show(other, "a") || s.Hash("a") != other.Hash("a") {
			t.Fatalf("%s\n%s", dump(s, "a"), dump(other, "a"))
		}
	})
}
