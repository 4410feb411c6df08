package codec

import (
	"bytes"
	"io"
	"log"
	"reflect"
	"slices"
	"testing"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
	"pgregory.net/rapid"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// agreeWithMsgpack writes 300 under each name, pair of names and position. It has to be rejected exactly where msgpack truncates it.
func agreeWithMsgpack(t rapid.TB, reader reflect.Type, names ...string) {
	number := []byte{msgpcode.Uint16, 300 >> 8, 300 & 0xff}
	under := func(name string, value []byte) []byte {
		return slices.Concat([]byte{msgpcode.Map32, 0, 0, 0, 1, msgpcode.Str8, byte(len(name))}, []byte(name), value)
	}
	var values [][]byte
	for _, name := range names {
		values = append(values, under(name, number))
		for _, inner := range names {
			values = append(values, under(name, under(inner, number)))
		}
	}
	for length := range 7 {
		nils := bytes.Repeat([]byte{msgpcode.Nil}, length)
		for i := range length {
			values = append(values, slices.Concat([]byte{msgpcode.Array32, 0, 0, 0, byte(length)}, nils[:i], number, nils[i+1:]))
		}
	}
	for _, b := range values {
		decoded := reflect.New(reader)
		if msgpack.Unmarshal(b, decoded.Interface()) != nil {
			continue
		}
		if err := weigh(msgpack.NewDecoder(bytes.NewReader(b)), reader); (err != nil) != isTruncated(decoded) {
			t.Fatalf("msgpack reads %q as %#v, and the error is %v", b, decoded, err)
		}
	}
}

// isTruncated reports whether any uint8 within a value is set.
func isTruncated(v reflect.Value) bool {
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct {
		return v.Kind() == reflect.Uint8 && v.Uint() != 0
	}
	for i := range v.NumField() {
		if isTruncated(v.Field(i)) {
			return true
		}
	}
	return false
}

// drawStruct returns a struct type in which Go names, tags and aliases often collide.
func drawStruct(t *rapid.T, depth int) reflect.Type {
	var fields []reflect.StructField
	for _, name := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"A", "B", "C"}), 1, 3, rapid.ID).Draw(t, "names") {
		field := reflect.StructField{Name: name, Anonymous: rapid.Bool().Draw(t, "embedded")}
		options := []string{"", ",noinline", ",alias:A", ",alias:x"}
		switch rapid.IntRange(0, min(3, 1+2*depth)).Draw(t, "kind") {
		case 0:
			field.Type = reflect.TypeFor[uint8]()
		case 1:
			field.Type = reflect.TypeFor[uint16]()
		case 2:
			field.Type = reflect.PointerTo(drawStruct(t, depth-1))
		case 3:
			field.Type = drawStruct(t, depth-1)
			options = append(options, ",inline", ",inline,noinline")
		}
		tag := rapid.SampledFrom([]string{"", "x", "A", "'B'", "-"}).Draw(t, "name") + rapid.SampledFrom(options).Draw(t, "option")
		field.Tag = reflect.StructTag(`msgpack:"` + tag + `"`)
		fields = append(fields, field)
	}
	return reflect.StructOf(fields)
}

func TestRandomStructsHaveTheFieldsThatMsgpackFinds(t *testing.T) {
	defer log.SetOutput(log.Writer())
	log.SetOutput(io.Discard) // msgpack logs each repeated name
	testkit.SeedRapid(t)
	rapid.Check(t, func(t *rapid.T) { agreeWithMsgpack(t, drawStruct(t, 2), "A", "B", "C", "x", "-") })
}

type (
	Printed  struct{ A uint8 }
	Parsed   struct{ A uint8 }
	unlisted struct{ A uint8 }
)

func (Printed) MarshalText() ([]byte, error) { return nil, nil }
func (*Parsed) UnmarshalText([]byte) error   { return nil }

// Package reflect cannot build these types. A field with the name of a method keeps the outer struct from inheriting that method.
func TestEmbeddedStructsHaveTheFieldsThatMsgpackFinds(t *testing.T) {
	for name, reader := range map[string]any{
		"an unexported struct": struct{ unlisted }{},
		"a struct that encodes itself": struct {
			Printed
			MarshalText uint16
		}{},
		"a struct that decodes itself": struct {
			Parsed
			UnmarshalText uint16
		}{},
		"a struct that encodes itself, with the tag inline": struct {
			Printed     `msgpack:",inline"`
			MarshalText uint16
		}{},
	} {
		t.Run(name, func(t *testing.T) { agreeWithMsgpack(t, reflect.TypeOf(reader), "A", "Printed", "Parsed", "unlisted") })
	}
}
