package store

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/types"
)

func TestAConfigReportsAllItsProblemsAtOnce(t *testing.T) {
	_, err := New(Config{Self: types.NodeId(strings.Repeat("x", MaxIDLen+1)), MaxKey: -1, MaxValue: -2, MaxRecord: -3, MaxBytes: -4})
	if err == nil {
		t.Fatal("accepted")
	}
	for _, field := range []string{"Self", "MaxKey", "MaxValue", "MaxRecord", "MaxBytes"} {
		if !strings.Contains(err.Error(), field) {
			t.Errorf("%q is not named in: %v", field, err)
		}
	}
}

// Programs that want no limit give the highest number there is.
func TestLimitsMayBeTheHighestNumber(t *testing.T) {
	const most = math.MaxInt
	a, b := newStore(t, "a"), newStoreWith(t, Config{Self: "b", MaxKey: most, MaxValue: most, MaxRecord: most, MaxBytes: most})
	set(t, a, "k", "v")
	set(t, b, "own", "v")
	if merge(t, b, news(a)); show(b, "a") != "k=v" {
		t.Errorf("it holds %s", dump(b, "a"))
	}
}

func TestEachChangeHasAVersionAndAHashOfItsOwn(t *testing.T) {
	s := newStore(t, "a")
	if s.Hash("a") != 0 || !s.Updated("a").IsZero() {
		t.Fatalf("a new store holds %s", dump(s, "a"))
	}
	hashes := map[uint64]bool{}
	step := func(what string, version Version, shown string) {
		t.Helper()
		if _, v, _ := s.Version("a"); v != version || show(s, "a") != shown || hashes[s.Hash("a")] {
			t.Fatalf("%s: %s, want version %d with %q", what, dump(s, "a"), version, shown)
		}
		hashes[s.Hash("a")] = true
		check(t, s)
	}
	set(t, s, "k", "1")
	step("first key", 1, "k=1")
	set(t, s, "j", "2")
	step("second key", 2, "j=2 k=1")
	set(t, s, "k", "1")
	step("the same value again is a change", 3, "j=2 k=1")
	if !s.Delete(wall, "k") || s.Delete(wall, "k") || s.Delete(wall, "never") {
		t.Fatal("Delete does not tell what was there")
	}
	step("deleted key", 4, "j=2")
	set(t, s, "", "")
	step("empty key and value", 5, "= j=2")
	set(t, s, "k", "again")
	step("deleted key set again", 6, "= j=2 k=again")
	if want := 3*entryOverhead + 2 + 6; s.bytes != want {
		t.Fatalf("%d bytes, want %d", s.bytes, want)
	}
}

func TestTheStoreKeepsItsOwnCopyOfAValue(t *testing.T) {
	s := newStore(t, "a")
	value := []byte("one")
	if err := s.Set(wall, "k", value); err != nil {
		t.Fatal(err)
	}
	copy(value, "xxx")
	held, _ := s.Get("a", "k")
	set(t, s, "k", "two")
	if string(held) != "one" {
		t.Fatalf("a value that was handed out changed: %q", held)
	}
}

func TestAnUpdateIsTimedByTheOwnersClock(t *testing.T) {
	a, b := newStore(t, "a"), newStore(t, "b")
	for _, at := range []time.Time{
		wall, wall.Add(-time.Hour), // clocks may jump
		time.Date(1970, 1, 1, 0, 0, 0, -1, time.UTC),
		time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC),
	} {
		if err := a.Set(at, "k", nil); err != nil {
			t.Fatal(err)
		}
		repair(t, a, b, "a")
		if !a.Updated("a").Equal(at) || !b.Updated("a").Equal(at) {
			t.Errorf("set at %v: owner says %v, replica %v", at, a.Updated("a"), b.Updated("a"))
		}
	}
	_ = a.Set(time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC), "k", nil)
	if year := a.Updated("a").Year(); year != 2262 {
		t.Errorf("a far future became the year %d", year)
	}
}

func TestInputOverALimitIsRejectedAndChangesNothing(t *testing.T) {
	for _, tt := range []struct {
		name  string
		key   string
		value int
		limit error
		size  int
	}{
		{"a long key", "fifty", 1, ErrKeyTooLong, 5},
		{"a large value", "k", 51, ErrValueTooLarge, 51},
		{"a large map", "new", 50, ErrRecordTooLarge, 2*(2+50+entryOverhead) + 3 + 50 + entryOverhead},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newStoreWith(t, Config{Self: "a", MaxKey: 4, MaxValue: 50, MaxRecord: 2*(2+50+entryOverhead) + 50})
			set(t, s, "k1", strings.Repeat("x", 50))
			set(t, s, "k2", strings.Repeat("x", 50))
			before := dump(s, "a")
			err := s.Set(wall.Add(1), types.StoreKey(tt.key), make([]byte, tt.value))
			var limit *LimitError
			if !errors.Is(err, tt.limit) || !errors.As(err, &limit) || limit.Size != tt.size || !strings.Contains(err.Error(), `"a"`) {
				t.Fatalf("err = %v, want %v with size %d", err, tt.limit, tt.size)
			}
			if dump(s, "a") != before {
				t.Fatalf("%s\nbefore:\n%s", dump(s, "a"), before)
			}
			s.Delete(wall, "k1")
			set(t, s, "new", strings.Repeat("x", 50)) // deleted keys do not count for the limit
		})
	}
}

// The search for entries that fit ends after maxMisses, so a packet costs the same for a map of any size.
func TestAppendNewsLooksAtFewEntries(t *testing.T) {
	for large, wantSmall := range map[int]bool{maxMisses: true, maxMisses + 1: false} {
		t.Run(fmt.Sprint("large=", large), func(t *testing.T) {
			s, err := New(Config{Self: "a"})
			err = errors.Join(err, s.Set(time.Time{}, "small", nil))
			for i := range large {
				err = errors.Join(err, s.Set(time.Time{}, types.StoreKey(fmt.Sprint(i)), make([]byte, 200)))
			}
			if got := len(s.AppendNews(nil, "a", 3, 100)) > 0; got != wantSmall || err != nil {
				t.Errorf("behind %d large entries, the small one is sent: %v, %v", large, got, err)
			}
		})
	}
}
