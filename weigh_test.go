package nekton

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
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

// list returns n times the same.
func list[T any](n int, value T) []T {
	values := make([]T, n)
	for i := range values {
		values[i] = value
	}
	return values
}

// taken returns how much memory f allocates, in MB.
func taken(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) >> 20
}

func get[T any](m Member) error { _, err := Get[T](m, "k"); return err }

// A member that publishes 1 MiB must not cost its readers much more, whatever they read it into.
func TestAValueTakesLimitedMemory(t *testing.T) {
	const most = MaxValue - 16
	for _, c := range []struct {
		what  string
		value any
		read  func(Member) error // nil: only Values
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
		b, err := encode(c.value)
		if err != nil || len(b) > MaxValue {
			t.Fatalf("%s: %d bytes, %v", c.what, len(b), err)
		}
		m := Member{Name: "m", values: published(map[string][]byte{"k": b})}
		if c.read != nil {
			if mb := taken(func() { err = c.read(m) }); mb > 80 || !errors.Is(err, ErrTooLarge) {
				t.Errorf("%s: Get takes %d MB, %v", c.what, mb, err)
			}
		}
		mb := taken(func() { m.Values() })
		t.Log(c.what, mb)
		if mb > 120 {
			t.Errorf("%s: Values takes %d MB", c.what, mb)
		}
	}
}

// What programs publish can be read, up to the longest value.
func TestUsualValuesAreNotTooLarge(t *testing.T) {
	jobs, table := []job{}, map[string]string{}
	for i := range 3000 {
		name := fmt.Sprint("name ", i)
		jobs = append(jobs, job{ID: name, Notes: []string{"a", "b"}, Since: time.Now(), Origin: &origin{"host", "zone"}})
		table[name] = strings.Repeat("x", 300)
	}
	test := func(what string, value any, read func(Member) error) {
		b, err := encode(value)
		if err != nil || len(b) > MaxValue || len(b) < MaxValue/2 {
			t.Fatalf("%s: %d bytes, %v", what, len(b), err)
		}
		m := Member{Name: "m", values: published(map[string][]byte{"k": b})}
		if err := read(m); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if _, encoded := m.Values()["k"].([]byte); encoded {
			t.Errorf("%s: Values does not decode it", what)
		}
	}
	test("structs", jobs, get[[]job])
	test("a map", table, get[map[string]string])
	test("texts", list(150000, "hello"), get[[]string])
	test("numbers", list(MaxValue-16, 1), get[[]int])
	test("small maps", list(60000, map[string]int{"load": 1, "age": 20}), get[[]map[string]int])
}

// docs/limits.md states these limits.
func TestTheLimitsStandOnThePage(t *testing.T) {
	page, err := os.ReadFile("docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		fmt.Sprintf("any other type | %d MiB |", MaxValue>>20),
		fmt.Sprintf("| Memory of a decoded value | %d MiB |", maxDecoded>>20),
		fmt.Sprintf("| Messages queued for all handlers | %d MiB or", maxWaitingBytes>>20),
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("docs/limits.md does not say %q", want)
		}
	}
}
