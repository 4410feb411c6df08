package codec

import (
	"bytes"
	"math"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

// A value that announces more content than it has takes little memory at its readers.
func TestAFalseLengthTakesNoMemory(t *testing.T) {
	for what, b := range map[string]string{
		"a map":                    "\xdf\x00\x0f\xff\xff",
		"a time that reads as one": "\xd7\xff\xdf\x00\x0f\xff\xff\x00\x00\x00",
		"a text":                   "\xdb\x0f\xff\xff\xff",
		"lists in lists":           strings.Repeat("\x91", maxValue),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		value, err := Decode[map[string]any]([]byte(b))
		_, _ = DecodeAny([]byte(b))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > 5<<20 || after.StackInuse > 32<<20 {
			t.Errorf("%s: read as %v, with %d bytes of memory and %d of stacks", what, value, used, after.StackInuse)
		}
	}
}

// Encode rejects a value that peers could not decode.
func TestAnUndecodableValueIsRejected(t *testing.T) {
	var deep any
	for range 100_000 {
		deep = []any{deep}
	}
	for what, value := range map[string]any{"lists in lists": deep, "a uintptr": uintptr(1), "a function": func() {}} {
		if _, err := Encode(value); err == nil {
			t.Errorf("%s: no error", what)
		}
	}
}

// Times of all kinds are read as they were set.
func TestTimesAreValues(t *testing.T) {
	for _, at := range []time.Time{
		{}, time.Unix(1e9, 0), time.Unix(1e9, 0xdf<<22), time.Unix(-1e9, 5), time.Unix(1e11, 999999999),
	} {
		b, err := Encode(map[string]any{"at": at})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode[map[string]time.Time](b); err != nil || !got["at"].Equal(at) {
			t.Errorf("%v became %v, %v", at, got, err)
		}
		value, _ := DecodeAny(b)
		if got, _ := value.(map[string]any)["at"].(time.Time); !got.Equal(at) {
			t.Errorf("%v became %v in DecodeAny", at, got)
		}
	}
}

// An integer is read as the same number, or not at all, wherever it stands.
func TestIntegersKeepTheirValue(t *testing.T) {
	type service struct {
		Port  uint16
		Other int8 `msgpack:"o"`
	}
	test := func(value any, get func([]byte) (any, error), want any) {
		t.Helper()
		b, err := Encode(value)
		if err != nil {
			t.Fatal(err)
		}
		got, err := get(b)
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

func as[T any](b []byte) (any, error) { return Decode[T](b) }

// A point writes two values for one, as the documentation of msgpack has it.
type point struct{ x, y int }

func (p *point) EncodeMsgpack(e *msgpack.Encoder) error { return e.EncodeMulti(p.x, p.y) }
func (p *point) DecodeMsgpack(d *msgpack.Decoder) error { return d.DecodeMulti(&p.x, &p.y) }

func TestATypeMayWriteSeveralValues(t *testing.T) {
	b, err := Encode(&point{1, 2})
	if got, failed := Decode[point](b); err != nil || failed != nil || got != (point{1, 2}) {
		t.Errorf("%v, %v, %v", got, err, failed)
	}
}

// Decoding never panics, and the shortcut for scalars skips only values that sanitize leaves unchanged.
func FuzzDecode(f *testing.F) {
	for _, b := range []string{"", "\xa2ab", "\xa3ab", "\xcd\x01\x2c", "\x01\x02", "\xc1", "\x81\x91\x01\xc0", "\xd6\xff\x00\x00\x00\x01"} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = Decode[map[any]any](b)
		_, _ = Decode[point](b)
		_, _ = DecodeAny(b)
		checksum(b)
		if r := bytes.NewReader(b); isOneScalar(msgpack.NewDecoder(r), r) {
			if safe, err := sanitize(b); err != nil || !bytes.Equal(safe, b) {
				t.Errorf("sanitize turns the scalar %q into %q, %v", b, safe, err)
			}
		}
	})
}
