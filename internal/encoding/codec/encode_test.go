package codec

import (
	"bytes"
	"errors"
	"reflect"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

type (
	tree struct {
		Data     []byte
		Parent   *tree
		Children []*tree
	}
	nest       []nest
	pointer    *pointer
	selfEmbeds struct{ *selfEmbeds }
	ping       struct{ *pong }
	pong       struct{ *ping }
	link       struct{ Next *wrapper }
	wrapper    struct{ link }
	notInlined struct {
		*notInlined `msgpack:",noinline"`
	}

	// These have custom encoders that follow their reference.
	follows  struct{ next *follows }
	careless struct{ next *careless }

	// These hide their reference from msgpack.
	hidden struct {
		Tagged     any `msgpack:"-"`
		unexported any
		Failure    error
	}
	custom     struct{ Self any }
	marshaled  struct{ Self any }
	text       struct{ Self any }
	registered struct{ Self *registered }
	zero       struct {
		Self *zero `msgpack:",omitempty"`
	}
	failure struct{ Cause any }
)

func (f *follows) EncodeMsgpack(e *msgpack.Encoder) error { return e.Encode([]any{f.next}) }
func (c *careless) EncodeMsgpack(e *msgpack.Encoder) error {
	_ = e.Encode([]any{c.next})
	return nil
}
func (*custom) EncodeMsgpack(e *msgpack.Encoder) error { return e.EncodeNil() }
func (marshaled) MarshalMsgpack() ([]byte, error)      { return []byte{1}, nil }
func (text) MarshalText() ([]byte, error)              { return nil, nil }
func (*zero) IsZero() bool                             { return true }
func (failure) Error() string                          { return "failure" }

// tie returns a new T that f has made refer to itself.
func tie[T any](f func(*T)) *T {
	v := new(T)
	f(v)
	return v
}

func pointerLoop() any { return tie(func(x *any) { *x = x }) }

func TestAValueThatContainsItselfIsAnError(t *testing.T) {
	testkit.SkipIfShort(t)
	defer debug.SetMaxStack(debug.SetMaxStack(32 << 20))
	for name, value := range map[string]any{
		"children point to their parent": tie(func(v *tree) { v.Children = []*tree{{Parent: v}, {Parent: v}} }),
		"each level is large":            tie(func(v *tree) { v.Data, v.Parent = make([]byte, 1<<20), v }),
		"a map":                          *tie(func(m *map[string]any) { *m = map[string]any{}; (*m)["self"] = *m }),
		"the key of a map":               tie(func(m *map[any]bool) { *m = map[any]bool{m: true} }),
		"a slice":                        *tie(func(l *nest) { *l = make(nest, 1); (*l)[0] = *l }),
		"an array":                       tie(func(a *[1]any) { a[0] = a }),
		"an interface":                   pointerLoop(),
		"an interface deep inside":       map[int][]struct{ X [1]any }{1: {{}, {[1]any{pointerLoop()}}}},
		"an interface behind a cycle":    tie(func(a *[3]any) { *a = [3]any{pointerLoop(), a, a} }),
		"a pointer":                      tie(func(p *pointer) { *p = p }),
		"a nil pointer of such a type":   struct{ P pointer }{},
		"a field of an embedded struct":  tie(func(w *wrapper) { w.Next = w }),
		"a struct that embeds itself":    tie(func(s *selfEmbeds) { s.selfEmbeds = s }),
		"structs that embed each other":  []any{struct{ ping }{ping{&pong{&ping{}}}}},
		"an embedded struct, noinline":   tie(func(n *notInlined) { n.notInlined = n }),
		"a custom encoder":               tie(func(f *follows) { f.next = f }),
		"one that ignores errors":        tie(func(c *careless) { c.next = c }),
	} {
		if _, err := Encode(value); err == nil || !strings.Contains(err.Error(), "itself") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSharedPartsAndHiddenCyclesAreEncoded(t *testing.T) {
	msgpack.Register(registered{}, func(e *msgpack.Encoder, _ reflect.Value) error { return e.EncodeNil() }, nil)
	shared, deep := &tree{Data: []byte("shared")}, any(make([]int, 10*writesPerCheck))
	for range maxDepth - 1 {
		inner := deep
		deep = &struct{ Next *any }{&inner}
	}
	for name, value := range map[string]any{
		"a shared part":        &tree{Parent: shared, Children: []*tree{shared, shared}},
		"a part of itself":     *tie(func(s *[]any) { *s = make([]any, 2); (*s)[1] = (*s)[:1] }),
		"the deepest value":    deep,
		"skipped fields":       hidden{pointerLoop(), pointerLoop(), failure{pointerLoop()}},
		"a custom encoder":     tie(func(c *custom) { c.Self = []any{c, pointerLoop()} }),
		"a marshaler":          []marshaled{{pointerLoop()}},
		"a text marshaler":     map[string]any{"": text{pointerLoop()}},
		"a registered encoder": tie(func(r *registered) { r.Self = r }),
		"an omitted field":     tie(func(z *zero) { z.Self = z }),
		"noinline":             notInlined{&notInlined{}},
		"nil":                  nil,
	} {
		want, _ := msgpack.Marshal(value)
		if got, err := Encode(value); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes, want %d: %v", name, len(got), len(want), err)
		}
	}
}

// Each level refers twice to the next, so the encoding doubles with each.
func TestEncodingStopsAtItsLimit(t *testing.T) {
	value := any(make([]byte, 1000))
	for range 60 {
		value = []any{value, value}
	}
	if _, err := Encode(value); !errors.Is(err, ErrTooLong) {
		t.Error(err)
	}
}

type extension struct{}

func (*extension) MarshalMsgpack() ([]byte, error) { return []byte{1}, nil }
func (*extension) UnmarshalMsgpack([]byte) error   { return nil }

func TestTheErrorForAnExtensionNamesItsCauses(t *testing.T) {
	msgpack.RegisterExt(1, (*extension)(nil))
	type interned struct {
		A, B string `msgpack:",intern"`
	}
	for cause, value := range map[string]any{"RegisterExt": &extension{}, "intern": interned{"twice", "twice"}} {
		if _, err := Encode(value); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", cause, err)
		}
	}
}

// A percent is sent in hundredths.
type percent uint8

func (p *percent) UnmarshalMsgpack(b []byte) error {
	var n int
	err := msgpack.Unmarshal(b, &n)
	*p = percent(n / 100)
	return err
}

func TestAnIntegerThatDecodesItselfDoesNotOverflow(t *testing.T) {
	b, _ := Encode(7000)
	if got, err := Decode[percent](b); err != nil || got != 70 {
		t.Errorf("got %v, %v", got, err)
	}
}
