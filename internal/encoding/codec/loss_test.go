package codec

import (
	"bytes"
	"errors"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

type (
	sample struct {
		time.Time
		Load int
	}
	backend struct {
		Addr  string `json:"addr"`
		Token string `json:"-"`
	}
	private struct{ count int }
	foreign struct{ id string }

	// These embed a type with an encoder, and declare one of their own.
	byValue struct {
		time.Time
		Load int
	}
	byPointer struct {
		big.Int
		Load int
	}
	byOtherMethod struct {
		time.Time
		Load int
	}
	generic[T any] struct {
		time.Time
		Load T
	}

	// The method of the embedded time takes precedence.
	overruled struct {
		time.Time
		Load int
	}
)

func (v byValue) MarshalBinary() ([]byte, error)        { return []byte{byte(v.Load)}, nil }
func (v *byPointer) MarshalText() ([]byte, error)       { return []byte{byte(v.Load)}, nil }
func (v byOtherMethod) MarshalMsgpack() ([]byte, error) { return []byte{byte(v.Load)}, nil }
func (v generic[T]) MarshalBinary() ([]byte, error)     { return []byte{1}, nil }
func (v overruled) MarshalText() (text []byte, _ error) { return []byte{byte(v.Load)}, nil }

func TestEncodeRejectsWhatPeersWouldMisread(t *testing.T) {
	const empty, omits, hides = "no exported fields", "omits the field Load", "hidden from JSON"
	for name, c := range map[string]struct {
		value any
		want  string
	}{
		"a counter":                  {new(atomic.Int64), empty},
		"a counter in a field":       {&struct{ Requests atomic.Int64 }{}, empty},
		"an embedded counter":        {&struct{ atomic.Int64 }{}, empty},
		"a concurrent map":           {&struct{ Peers sync.Map }{}, empty},
		"a buffer":                   {map[string]any{"log": bytes.NewBufferString("x")}, empty},
		"an error without its type":  {[]any{errors.New("full")}, empty},
		"only unexported fields":     {private{7}, empty},
		"only embedded private ones": {struct{ private }{}, empty},
		"a lock and unexported fields": {&struct {
			sync.Mutex
			count int
		}{}, empty},
		"an embedded counter beside a field": {&struct {
			atomic.Int64
			Name string
		}{}, empty},

		"a field beside a time":     {sample{}, omits},
		"those in a slice":          {[]*sample{{}}, omits},
		"those in a map":            {map[string]sample{"a": {}}, omits},
		"those in a field":          {struct{ Last *sample }{&sample{}}, omits},
		"those embedded once more":  {struct{ sample }{}, omits},
		"a method that is not used": {overruled{}, omits},
		"a field beside an address": {struct {
			netip.AddrPort
			Load int
		}{}, omits},
		"a field beside a pointer": {struct {
			*big.Int
			Load int
		}{Int: new(big.Int)}, omits},
		"a field beside a slice": {struct {
			net.IP
			Load int
		}{}, omits},

		"a secret":           {backend{}, hides},
		"a nested secret":    {map[string][]backend{"a": {{}}}, hides},
		"an embedded secret": {struct{ *backend }{&backend{}}, hides},
		"a secret in an any": {struct{ Value any }{backend{}}, hides},
	} {
		if _, err := Encode(c.value); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.want)
		}
	}
}

func TestOrdinaryValuesAreEncoded(t *testing.T) {
	msgpack.Register(foreign{}, func(e *msgpack.Encoder, v reflect.Value) error { return e.EncodeString(v.Field(0).String()) }, nil)
	for name, value := range map[string]any{
		"a set":                      map[string]struct{}{"a": {}},
		"types with encoders":        []any{time.Unix(1, 0), netip.IPv6Loopback(), big.NewInt(7), net.IPv6loopback},
		"an error in its type":       struct{ Err error }{errors.New("full")},
		"only an embedded time":      struct{ time.Time }{time.Unix(1, 0)},
		"encoders of their own":      []any{byValue{}, &byValue{}, &byPointer{}, byOtherMethod{}, generic[int]{}, &generic[*int]{}},
		"a registered encoder":       []foreign{{"id"}},
		"a nil pointer to a counter": struct{ Requests *atomic.Int64 }{},
		"private fields": &struct {
			mu       sync.Mutex
			requests atomic.Int64
			private
			Name string
		}{},
		"exported locks": &struct {
			sync.RWMutex `json:"-"`
			Mu           *sync.Mutex
			Once         sync.Once
			Name         string
		}{Mu: new(sync.Mutex)},
		"fields with a msgpack tag": &struct {
			Token    string       `json:"-" msgpack:"-"`
			Shared   string       `json:"-" msgpack:"Shared"`
			Requests atomic.Int64 `msgpack:"-"`
		}{},
		"only skipped fields": struct {
			Token string `msgpack:"-"`
		}{},
		"skipped fields beside a time": &struct {
			time.Time
			sync.Mutex
			Load  int `msgpack:"-"`
			cache int
		}{},
	} {
		want, _ := msgpack.Marshal(value)
		if got, err := Encode(value); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %x, want %x: %v", name, got, want, err)
		}
	}
}
