package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/types"
)

func TestANewerValueWinsWhateverWasMissed(t *testing.T) {
	a, b := newStore(t, "a"), newStore(t, "b")
	set(t, a, "name", "x")
	merge(t, b, news(a))
	set(t, a, "missed", "1")
	lost := news(a)
	set(t, a, "count", "1")
	if m := merge(t, b, news(a)); !m.News || show(b, "a") != "count=1 name=x" || a.Hash("a") == b.Hash("a") {
		t.Fatalf("%+v: %s", m, dump(b, "a"))
	}
	set(t, a, "count", "2")
	latest := news(a)
	if m := merge(t, b, latest); !m.News || show(b, "a") != "count=2 name=x" {
		t.Fatalf("%+v: %s", m, dump(b, "a"))
	}
	if m := merge(t, b, latest); m.News {
		t.Fatalf("the same again: %+v", m)
	}
	if m := merge(t, b, lost); !m.News || show(b, "a") != "count=2 missed=1 name=x" {
		t.Fatalf("what was missing has arrived: %+v: %s", m, dump(b, "a"))
	}
	if merge(t, b, latest); a.Hash("a") != b.Hash("a") {
		t.Fatalf("nothing is missing any more: %s", dump(b, "a"))
	}
	if id, life, ok := About(lost); string(id) != "a" || life != a.own.life || !ok {
		t.Fatalf("about %q of %v", id, life)
	}
}

func TestLostUpdatesOfAnOverwrittenKeyLeaveNoGap(t *testing.T) {
	a, b := newStore(t, "a"), newStore(t, "b")
	set(t, a, "name", "x")
	merge(t, b, news(a))
	for range 5 {
		set(t, a, "count", "1")
		news(a) // is lost
	}
	set(t, a, "count", "6")
	if m := merge(t, b, news(a)); b.Hash("a") != a.Hash("a") {
		t.Fatalf("%+v: %s", m, dump(b, "a"))
	}
}

func TestGossipPrefersLeastSentEntriesAndSkipsThoseThatDoNotFit(t *testing.T) {
	a := newStore(t, "a")
	told := func(copies, room int) string {
		b := newStore(t, "b")
		if delta := a.AppendNews(nil, "a", copies, room); len(delta) > 0 {
			merge(t, b, delta)
		}
		return show(b, "a")
	}
	set(t, a, "x", "1")
	set(t, a, "large", strings.Repeat("l", 2000))
	set(t, a, "y", "2")
	for i, want := range []string{"y=2", "x=1", "y=2", "x=1", ""} { // there is room for one at a time
		if got := told(2, 24); got != want {
			t.Errorf("%d: %q, want %q", i, got, want)
		}
	}
	set(t, a, "x", "3")
	if got := told(2, 1400); got != "x=3" {
		t.Errorf("after a change: %q", got)
	}
	b := newStore(t, "b")
	if _, err := b.Merge(a.AppendNews(nil, "a", everything, unlimited), false); err != nil || b.Hash("a") != a.Hash("a") {
		t.Fatal(err, dump(b, "a"))
	}
	if got := b.AppendNews(nil, "a", 2, unlimited); len(got) > 0 {
		t.Errorf("what others know is told: %x", got)
	}
}

func TestADeletedKeyStaysDeletedAfterItsTombstoneExpires(t *testing.T) {
	a, away, b := newStore(t, "a"), newStore(t, "away"), newStore(t, "b")
	set(t, a, "k", "1")
	set(t, a, "kept", "1")
	old := a.AppendDelta(nil, "a", nil)
	merge(t, away, old)
	merge(t, b, old)
	a.Delete(wall, "k")
	for i := range 100 { // others that come and go
		key := fmt.Sprint(i, strings.Repeat("-", 100))
		set(t, a, key, "")
		a.Delete(wall, types.StoreKey(key))
	}
	if a.own.floor < 3 {
		t.Fatalf("not the situation that was meant: %s", dump(a, "a"))
	}
	set(t, a, "last", "1")
	newest := a.AppendNews(nil, "a", 1, 100)
	for name, s := range map[string]*Store{"away": away, "b": b} {
		if name == "b" {
			merge(t, s, newest) // a whole map removes nothing that is newer than itself
			set(t, a, "later", "1")
			merge(t, s, a.AppendNews(nil, "a", 1, 100))
		}
		repair(t, a, s, "a")
		merge(t, s, old)
		if show(s, "a") != show(a, "a") || s.Hash("a") != a.Hash("a") {
			t.Errorf("%s: %s", name, dump(s, "a"))
		}
	}
}

func TestALaterInstanceReplacesTheRecordAndAnEarlierOneIsIgnored(t *testing.T) {
	old, young, b := newStore(t, "a"), newStore(t, "a"), newStore(t, "b")
	old.Begin("a", Life{Generation: 1, Boot: 1})
	young.Begin("a", Life{Generation: 1, Boot: 2})
	set(t, old, "old", "1")
	set(t, old, "old", "2")
	set(t, young, "young", "1")
	repair(t, old, b, "a")
	if merge(t, b, news(young)); show(b, "a") != "young=1" {
		t.Fatal(dump(b, "a"))
	}
	if m := merge(t, b, news(old)); m.News || show(b, "a") != "young=1" {
		t.Fatalf("an old life came back: %+v, %s", m, dump(b, "a"))
	}
	if order, _ := b.Compare("a", old.AppendDigest(nil, "a")); order != 1 {
		t.Fatal("a lower life is ahead")
	}
	if b.Begin("a", Life{Generation: 1, Boot: 2}); show(b, "a") != "young=1" {
		t.Fatal("the same life began again")
	}
	if b.Begin("a", Life{Generation: 1, Boot: 0}); b.Hash("a") != 0 {
		t.Fatal("another life began, and nothing changed")
	}
	// Our own values stay when a new life begins, and are news again.
	young.Delete(wall, "young")
	set(t, young, "kept", "1")
	young.Begin("a", Life{Generation: 1, Boot: 3})
	if merge(t, b, news(young)); show(b, "a") != "kept=1" || b.Hash("a") != young.Hash("a") || young.own.tombstoneBytes != 0 {
		t.Fatalf("%s\n%s", dump(young, "a"), dump(b, "a"))
	}
	check(t, b)
}

func TestOurOwnMapIsNeverMerged(t *testing.T) {
	ours, theirs := newStore(t, "a"), newStore(t, "a")
	set(t, ours, "k", "ours")
	before := dump(ours, "a")
	theirs.Begin("a", Life{Generation: 3, Boot: 4})
	set(t, theirs, "k", "theirs")
	merge(t, ours, news(theirs))
	ours.Drop("a")
	if dump(ours, "a") != before {
		t.Fatalf("changed:\n%s", dump(ours, "a"))
	}
}

func TestCompareReportsWhichSideIsBehind(t *testing.T) {
	none, low, high, gap := newStore(t, "x"), newStore(t, "a"), newStore(t, "a"), newStore(t, "x")
	set(t, low, "k", "1")
	merge(t, gap, news(low))
	set(t, high, "k", "1")
	set(t, high, "j", "1")
	news(high)
	set(t, high, "l", "1")
	merge(t, gap, news(high))
	for _, tt := range []struct {
		name   string
		s      *Store
		digest []byte
		want   int
	}{
		{"nobody has anything", none, none.AppendDigest(nil, "a"), 0},
		{"they have nothing", low, none.AppendDigest(nil, "a"), 1},
		{"we have nothing", none, low.AppendDigest(nil, "a"), -1},
		{"equal", low, low.AppendDigest(nil, "a"), 0},
		{"we have more", high, low.AppendDigest(nil, "a"), 1},
		{"they have more", low, high.AppendDigest(nil, "a"), -1},
		{"they have a gap", high, gap.AppendDigest(nil, "a"), 1},
		{"we have a gap", gap, high.AppendDigest(nil, "a"), -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, err := tt.s.Compare("a", tt.digest); got != tt.want || err != nil {
				t.Errorf("%d, %v, want %d", got, err, tt.want)
			}
		})
	}
	if _, err := low.Compare("a", []byte{1, 2}); !errors.Is(err, ErrMalformed) {
		t.Errorf("half a digest: %v", err)
	}
}

// raw builds a delta as a hostile peer may.
func raw(id string, from, to uint64, all bool, entries ...any) []byte {
	b := fields.Append([]byte{deltaFormat}, id)
	for _, n := range []uint64{1, 0, from, to} {
		b = binary.AppendUvarint(b, n)
	}
	b = append(b, make([]byte, 9)...) // all, and the time
	if all {
		b[len(b)-9] = 1
	}
	for _, e := range entries {
		switch e := e.(type) {
		case string:
			b = fields.Append(b, e)
		case int:
			b = binary.AppendUvarint(b, uint64(e))
		case []byte:
			b = append(binary.AppendUvarint(b, uint64(len(e)+1)), e...)
		case nil:
			b = append(b, 0)
		}
	}
	return b
}

func TestBadDeltasAreRefusedWholeAndLargeEntriesAlone(t *testing.T) {
	value := []byte("v")
	long := strings.Repeat("k", 1100)
	for _, tt := range []struct {
		name  string
		delta []byte
		want  error
	}{
		{"no delta", []byte{0xc0}, ErrMalformed},
		{"the id alone", []byte{deltaFormat, 1, 'x'}, ErrMalformed},
		{"no id", raw("", 0, 1, true), ErrMalformed},
		{"long id", raw(long, 0, 1, true), ErrMalformed},
		{"an entry without a value", raw("x", 0, 1, true, "k", 1), ErrMalformed},
		{"version zero", raw("x", 0, 1, true, "k", 0, value), ErrMalformed},
		{"a value that is not there", raw("x", 0, 9, true, "k", 1, 7), ErrMalformed},
		{"more follows", append(raw("x", 0, 9, true, "k", 1, value), 0), ErrMalformed},
		{"cut off", raw("x", 0, 9, true, "k", 1, value)[:14], ErrMalformed},
		{"a long key", raw("x", 0, 9, true, long, 1, value, "k", 2, value), ErrKeyTooLong},
		{"a large value", raw("x", 0, 9, true, "j", 1, make([]byte, 401), "k", 2, value), ErrValueTooLarge},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newStoreWith(t, Config{Self: "a", MaxValue: 100})
			want := ""
			if tt.want != ErrMalformed {
				want = "k=v"
			}
			m, err := s.Merge(tt.delta, true)
			if _, version, _ := s.Version("x"); !errors.Is(err, tt.want) || show(s, "x") != want || m.News != (want != "") || version != 0 {
				t.Fatalf("%+v, %v: %s", m, err, dump(s, "x"))
			}
		})
	}
}

func TestAFloodIsBoundedForEachNodeAndForAll(t *testing.T) {
	s := newStoreWith(t, Config{Self: "a", MaxRecord: 10_000, MaxBytes: 50_000, Known: func(id types.NodeId) bool { return id == "friend" }})
	var last error
	flood := func(id string, value any) {
		for i := range 2000 {
			if _, err := s.Merge(raw(id, 1, 2, false, fmt.Sprint(i), i+3, value), true); err != nil {
				last = err
			}
		}
		check(t, s)
	}
	flood("x", nil)
	if !errors.Is(last, ErrRecordTooLarge) {
		t.Fatalf("deletions of one node: %v", last)
	}
	flood("y", make([]byte, 100))
	if !errors.Is(last, ErrStoreFull) || s.bytes > 25_000 {
		t.Fatalf("strangers: %v, %d bytes", last, s.bytes)
	}
	last = nil
	if merge(t, s, raw("friend", 0, 1, true, "k", 1, make([]byte, 9000))); show(s, "friend") == "" {
		t.Fatal("strangers keep a friend out")
	}
	s.Drop("x")
	s.Drop("y")
	check(t, s)
}

// A long record comes in pieces, each of which counts by itself, so that a slow network carries one
// in time.
func TestALargeRecordIsSplitAcrossDeltas(t *testing.T) {
	owner, replica := newStoreWith(t, Config{Self: "o", MaxRecord: 16 << 20}), newStoreWith(t, Config{Self: "r", MaxRecord: 16 << 20})
	for i := range 7 {
		set(t, owner, fmt.Sprint("key", i), strings.Repeat("x", 1<<20))
	}
	owner.Delete(wall, "key3")
	rounds := 0
	for ; replica.Hash("o") != owner.Hash("o"); rounds++ {
		delta := owner.AppendDelta(nil, "o", replica.AppendDigest(nil, "o"))
		if len(delta) == 0 || len(delta) > MaxDelta+1<<20+100 {
			t.Fatalf("piece %d has %d bytes", rounds, len(delta))
		}
		merge(t, replica, delta)
	}
	if rounds > 4 || show(replica, "o") != show(owner, "o") {
		t.Errorf("after %d pieces the replica has %d values", rounds, len(strings.Fields(show(replica, "o"))))
	}
}

// That also ends if the owner has forgotten deletions that the replica would need.
func TestALargeRecordIsReplicatedAfterManyDeletions(t *testing.T) {
	owner, replica := newStoreWith(t, Config{Self: "o"}), newStore(t, "r")
	for i := range 3 {
		set(t, owner, fmt.Sprint("key", i), strings.Repeat("x", 1<<20))
	}
	for i := 0; owner.own.floor == 0; i++ {
		key := fmt.Sprintf("%0250d", i)
		set(t, owner, key, "")
		owner.Delete(wall, types.StoreKey(key))
	}
	for range 4 {
		repair(t, owner, replica, "o")
	}
	if replica.Hash("o") != owner.Hash("o") {
		t.Errorf("after four pieces the replica has %d values", len(strings.Fields(show(replica, "o"))))
	}
}

// A value that has no room is announced, also by copies that do not hold it yet. A copy knows that it lacks something until it
// has it, or has no room for it.
func TestAReplicaDetectsMissingUpdates(t *testing.T) {
	owner, a, b := newStore(t, "o"), newStoreWith(t, Config{Self: "a", MaxValue: 1000}), newStore(t, "b")
	life := Life{Boot: 1}
	owner.Begin("o", life)
	const room, copies = 1400, 2
	if notice := owner.AppendNotice(nil, "o", copies); len(notice) > 0 {
		t.Errorf("nothing is published, and the notice is %q", notice)
	}
	set(t, owner, "large", strings.Repeat("x", 3000))
	if news := owner.AppendNews(nil, "o", copies, room); len(news) > 0 {
		t.Fatalf("%d bytes fit", len(news))
	}
	if m := merge(t, a, owner.AppendNotice(nil, "o", copies)); !a.Lacks("o") || !m.More || m.News {
		t.Errorf("after the notice of the owner: %s, %+v", dump(a, "o"), m)
	}
	if m := merge(t, b, a.AppendNotice(nil, "o", copies)); !b.Lacks("o") || m.More || m.News {
		t.Errorf("after the notice of a copy, which has no more: %s, %+v", dump(b, "o"), m)
	}
	set(t, owner, "small", "1")
	if m := merge(t, a, owner.AppendNews(nil, "o", copies, room)); !a.Lacks("o") || !m.More || show(a, "o") != "small=1" {
		t.Errorf("beside another value: %s, %+v", dump(a, "o"), m)
	}
	late := newStore(t, "late")
	if merge(t, late, a.AppendNews(nil, "o", copies, room)); !late.Lacks("o") || show(late, "o") != "small=1" {
		t.Errorf("after the news of a copy that lacks something: %s", dump(late, "o"))
	}
	if repair(t, owner, a, "o"); a.Lacks("o") {
		t.Errorf("it has all: %s", dump(a, "o"))
	}

	set(t, owner, "larger", strings.Repeat("x", 5000))
	merge(t, a, owner.AppendNotice(nil, "o", copies))
	if _, err := a.Merge(owner.AppendDelta(nil, "o", a.AppendDigest(nil, "o")), true); !errors.Is(err, ErrValueTooLarge) || a.Lacks("o") {
		t.Errorf("it asks for a value for which it has no room: %v, %s", err, dump(a, "o"))
	}

	c := newStore(t, "c")
	c.Expect("o", Life{Boot: 2}, owner.AppendDigest(nil, "o"))
	if c.Lacks("o") {
		t.Error("it lacks values of another life")
	}
	if c.Expect("o", life, owner.AppendDigest(nil, "o")); !c.Lacks("o") || c.Hash("o") != 0 {
		t.Errorf("after the digest: %s", dump(c, "o"))
	}
}

func TestAnExchangeBetweenEqualStoresIsNoError(t *testing.T) {
	a, b := newStore(t, "a"), newStore(t, "b")
	set(t, a, "k", "1")
	for _, wantNews := range []bool{true, false} {
		if m, err := b.Merge(a.AppendDelta(nil, "a", b.AppendDigest(nil, "a")), true); err != nil || m.News != wantNews {
			t.Errorf("%+v, %v", m, err)
		}
	}
}
