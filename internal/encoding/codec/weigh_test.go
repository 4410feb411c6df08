package codec

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

type origin struct{ Host, Zone string }

// A job is much larger in memory than on the wire.
type job struct {
	origin
	Origin  *origin
	ID      string
	Notes   []string
	Next    []job
	Since   time.Time
	Limits  [12]int64
	Renamed map[string]int `msgpack:"r,omitempty"`
}

type short struct {
	_msgpack struct{} `msgpack:",as_array"` //lint:ignore U1000 msgpack reads its tag
	ID       int
	Jobs     []job
}

// list returns n copies of value.
func list[T any](n int, value T) []T {
	values := make([]T, n)
	for i := range values {
		values[i] = value
	}
	return values
}

// allocatedMB returns how much memory f allocates, in MB.
func allocatedMB(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) >> 20
}

// maxValue is the size of the largest value that a member can publish.
const maxValue = 1 << 20

func get[T any](b []byte) error { _, err := Decode[T](b); return err }

// A member that publishes 1 MiB must not cost its readers much more, whatever they read it into.
func TestAValueTakesLimitedMemory(t *testing.T) {
	testkit.SkipIfShort(t)
	const most = maxValue - 16
	for _, c := range []struct {
		what  string
		value any
		read  func([]byte) error // nil: only DecodeAny
	}{
		{"nothing as structs", make([]any, most), get[[]job]},
		{"nothing as structs in a field", map[string]any{"Next": make([]any, most)}, get[job]},
		{"nothing as structs in a field of a list", []any{1, make([]any, most)}, get[short]},
		{"nothing as structs behind pointers", list(most, map[string]any{}), get[[]*job]},
		{"empty lists", list(most, []any{}), nil},
		{"maps of one entry", list(most/3, map[int]any{1: nil}), get[[]map[int]job]},
		{"a renamed field", map[string]any{"r": nil, "Notes": list(most, "")}, nil},
		{"numbers", make([]int, most), nil},
	} {
		b, err := Encode(c.value)
		if err != nil || len(b) > maxValue {
			t.Fatalf("%s: %d bytes, %v", c.what, len(b), err)
		}
		if c.read != nil {
			if mb := allocatedMB(func() { err = c.read(b) }); mb > 80 || !errors.Is(err, ErrTooLarge) {
				t.Errorf("%s: Decode takes %d MB, %v", c.what, mb, err)
			}
		}
		mb := allocatedMB(func() { _, _ = DecodeAny(b) })
		t.Log(c.what, mb)
		if mb > 120 {
			t.Errorf("%s: DecodeAny takes %d MB", c.what, mb)
		}
	}
}

// Typical values can be decoded up to the size limit.
func TestUsualValuesAreNotTooLarge(t *testing.T) {
	testkit.SkipIfShort(t)
	jobs, table := []job{}, map[string]string{}
	for i := range 3000 {
		name := fmt.Sprint("name ", i)
		jobs = append(jobs, job{ID: name, Notes: []string{"a", "b"}, Since: time.Now(), Origin: &origin{"host", "zone"}})
		table[name] = strings.Repeat("x", 300)
	}
	test := func(what string, value any, read func([]byte) error) {
		b, err := Encode(value)
		if err != nil || len(b) > maxValue || len(b) < maxValue/2 {
			t.Fatalf("%s: %d bytes, %v", what, len(b), err)
		}
		if err := read(b); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := DecodeAny(b); err != nil {
			t.Errorf("%s: DecodeAny: %v", what, err)
		}
	}
	test("structs", jobs, get[[]job])
	test("a map", table, get[map[string]string])
	test("texts", list(150000, "hello"), get[[]string])
	test("numbers", list(maxValue-16, 1), get[[]int])
	test("small maps", list(60000, map[string]int{"load": 1, "age": 20}), get[[]map[string]int])
}
