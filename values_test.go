package nekton

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// published is what a member shows that publishes encoded values.
func published(values map[string][]byte) store.Map {
	s, err := store.New(store.Config{Self: "a"})
	for key, value := range values {
		err = cmp.Or(err, s.Set(time.Now(), types.StoreKey(key), value))
	}
	if err != nil {
		panic(err)
	}
	return s.Map("a")
}

// A value that announces more content than it has takes little memory at its readers.
func TestAValueThatIsALieTakesNoMemory(t *testing.T) {
	for what, b := range map[string]string{
		"a map":                    "\xdf\x00\x0f\xff\xff",
		"a time that reads as one": "\xd7\xff\xdf\x00\x0f\xff\xff\x00\x00\x00",
		"a text":                   "\xdb\x0f\xff\xff\xff",
		"lists in lists":           strings.Repeat("\x91", MaxValue),
	} {
		m := Member{Name: "a", values: published(map[string][]byte{"key": []byte(b)})}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		value, err := Get[map[string]any](m, "key")
		_ = m.Values()
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > 5<<20 || after.StackInuse > 32<<20 {
			t.Errorf("%s: read as %v, with %d bytes of memory and %d of stacks", what, value, used, after.StackInuse)
		}
	}
}

// A value that others could not read is refused when it is set.
func TestWhatNobodyCanReadIsRefused(t *testing.T) {
	var deep any
	for range 100_000 {
		deep = []any{deep}
	}
	for what, value := range map[string]any{"lists in lists": deep, "a uintptr": uintptr(1), "a function": func() {}} {
		if _, err := encode(value); err == nil {
			t.Errorf("%s: nobody says that others cannot read it", what)
		}
	}
}

// Times of all kinds are read as they were set.
func TestTimesAreValues(t *testing.T) {
	for _, at := range []time.Time{
		{}, time.Unix(1e9, 0), time.Unix(1e9, 0xdf<<22), time.Unix(-1e9, 5), time.Unix(1e11, 999999999),
	} {
		b, err := encode(map[string]any{"at": at})
		if err != nil {
			t.Fatal(err)
		}
		m := Member{Name: "a", values: published(map[string][]byte{"key": b})}
		if got, err := Get[map[string]time.Time](m, "key"); err != nil || !got["at"].Equal(at) {
			t.Errorf("%v became %v, %v", at, got, err)
		}
		if got, _ := m.Values()["key"].(map[string]any)["at"].(time.Time); !got.Equal(at) {
			t.Errorf("%v became %v among the values", at, got)
		}
	}
}

// An integer is read as the same number, or not at all, wherever it stands.
func TestIntegersKeepTheirValue(t *testing.T) {
	type service struct {
		Port  uint16
		Other int8 `msgpack:"o"`
	}
	test := func(value any, get func(Member) (any, error), want any) {
		t.Helper()
		b, err := encode(value)
		if err != nil {
			t.Fatal(err)
		}
		got, err := get(Member{Name: "a", values: published(map[string][]byte{"k": b})})
		if want == nil && err == nil || want != nil && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("%v is read as %v, %v; want %v", value, got, err, want)
		}
	}
	test(300, as[uint8], nil)
	test(-1, as[uint], nil)
	test(uint64(math.MaxUint64), as[int], nil)
	test([]int{1, 70000}, as[[]uint16], nil)
	test(map[string]int{"Port": 70000}, as[service], nil)
	test(map[string]int{"o": 128}, as[*service], nil)
	test(map[int]int{-5: 1}, as[map[uint64]int], nil)
	test(200, as[uint8], uint8(200))
	test(uint64(5), as[int8], int8(5))
	test(-128, as[int8], int8(-128))
	test(uint64(math.MaxUint64), as[uint64], uint64(math.MaxUint64))
	test(map[string]int64{"Port": 7946, "o": -1, "Unknown": 1 << 40}, as[service], service{7946, -1})
	test(3, as[float64], 3.0)
}

func as[T any](m Member) (any, error) { return Get[T](m, "k") }

// A member that publishes text without encoding it shows text, and not the number of its first letter.
func TestTextThatIsNotEncodedIsNoNumber(t *testing.T) {
	m := Member{Name: "a", values: published(map[string][]byte{"colour": []byte("blue")})}
	if got, err := Get[int](m, "colour"); err == nil {
		t.Errorf("blue is read as %v", got)
	}
	if got, ok := m.Values()["colour"].([]byte); !ok || string(got) != "blue" {
		t.Errorf("blue is shown as %v", m.Values()["colour"])
	} else if clear(got); string(m.Values()["colour"].([]byte)) != "blue" {
		t.Error("who writes to a value changes that of the node")
	}
	if _, err := Get[any](m, "colour"); !strings.Contains(fmt.Sprint(err), `cannot decode "colour" of a as interface {}: `) {
		t.Error(err)
	}
}

// A point writes two values for one, as the documentation of msgpack has it.
type point struct{ x, y int }

func (p *point) EncodeMsgpack(e *msgpack.Encoder) error { return e.EncodeMulti(p.x, p.y) }
func (p *point) DecodeMsgpack(d *msgpack.Decoder) error { return d.DecodeMulti(&p.x, &p.y) }

func TestATypeMayWriteSeveralValues(t *testing.T) {
	b, err := encode(&point{1, 2})
	m := Member{values: published(map[string][]byte{"k": b})}
	if got, failed := Get[point](m, "k"); err != nil || failed != nil || got != (point{1, 2}) {
		t.Errorf("%v, %v, %v", got, err, failed)
	}
}

// A program can read whatever other members publish or send without a panic.
func FuzzWhatMembersSend(f *testing.F) {
	text, _ := pack("topic", []byte("body"), 10)
	f.Add(text)
	f.Add([]byte("\x82\xa1a\x93\x01\xc0\xcb\x3f\xf0\x00\x00\x00\x00\x00\x00\xa1b\x81\x01\xc4\x01x")) // a map, with a list and another map
	f.Add([]byte("\x81\x91\x01\xcb\x7f\xf8\x00\x00\x00\x00\x00\x01"))                                // a map of a list to NaN
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, ok := unpack("a", b); ok {
			again, err := pack(m.Topic, m.Body, len(b))
			if err != nil || string(again) != string(b) {
				t.Errorf("%q became %q, %v", b, again, err)
			}
		}
		m := Member{Name: "a", values: published(map[string][]byte{"key": b})}
		if values := m.Values(); len(values) != 1 {
			t.Errorf("%d values of one", len(values))
		}
		_, _ = Get[map[string]any](m, "key")
		_, _ = Get[map[any]any](m, "key")
		if _, err := json.Marshal(m); err != nil {
			t.Error(err)
		}
	})
}
