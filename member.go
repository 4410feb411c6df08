package nekton

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// A Member is what this node knew of one member at one moment. It does not change
// afterwards; ask again for news.
type Member struct {
	Name  string
	Addr  netip.AddrPort // where this node reaches it, and others reach this node
	State State
	Since time.Time // when this node learned of that state; for a departure that it missed, when the member that saw it did

	// Release is the release of nekton that the member runs, such as "v0.2.0", or "(devel)" if nekton was built from a folder.
	// It is empty if that release does not tell it yet.
	Release string

	// Why says why the member is Suspect or Failed, in facts and as a text. It is nil if the member is neither. Do not change it,
	// since other copies of this Member have the same.
	Why *report.Why

	values store.Map // encoded
}

// Get returns what a member publishes under a key, see [Node.Set]. The error wraps [ErrNoValue],
// or says why the value is not a T, or is [ErrTooLarge] if it would take more than 32 MiB of memory. Types of numbers need
// not be the same, as long as the integer has room: 300 is no uint8.
func Get[T any](m Member, key string) (value T, err error) {
	b, ok := m.values.Get(types.StoreKey(key))
	if !ok {
		return value, &noValue{key, m.Name}
	}
	if b, err = tame(b); err == nil {
		err = weigh(b, reflect.TypeFor[T]())
	}
	if err == nil {
		err = unmarshal(b, &value)
	}
	if err != nil {
		var zero T
		return zero, fmt.Errorf("nekton: cannot decode %q of %s as %v: %w", key, logs.Word(m.Name), reflect.TypeFor[T](), err)
	}
	return value, nil
}

// A noValue is ErrNoValue with its facts. Programs look for keys that few members have, so its text is made when somebody reads it.
type noValue struct{ key, member string }

func (e *noValue) Error() string {
	return fmt.Sprintf("nekton: %q of %s: %v", e.key, logs.Word(e.member), ErrNoValue)
}
func (e *noValue) Unwrap() error { return ErrNoValue }

// unmarshal returns an error where msgpack panics: a list or a []byte cannot be a key of a map[any]any. It also does so if
// bytes are left. A program may have published text that is not encoded, whose first letter would pass for a number.
func unmarshal(b []byte, value any) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("msgpack: %v", r)
		}
	}()
	r := bytes.NewReader(b)
	if err := msgpack.NewDecoder(r).Decode(value); err != nil {
		return err
	}
	return atEnd(r)
}

// atEnd returns an error if bytes are left.
func atEnd(r *bytes.Reader) error {
	if r.Len() > 0 {
		return errMore
	}
	return nil
}

var errMore = errors.New("trailing data after the value; it may be plain text instead of msgpack")

// Values returns all that the member publishes, by key, for status pages and the like. Structs
// become maps, and the keys of maps become strings. Programs that know the types use [Get]. A value that cannot be
// decoded, or would take more than 32 MiB of memory, stays encoded, as a []byte.
func (m Member) Values() map[string]any {
	values := map[string]any{}
	for key, b := range m.values.All() {
		if key == checkKey {
			continue
		}
		value, err := decode(b, "%v")
		if err != nil {
			value = bytes.Clone(b) // of the node
		}
		values[string(key)] = value
	}
	return values
}

// decode decodes a value of any type. Keys of maps become strings, by a format of package fmt.
func decode(b []byte, format string) (any, error) {
	b, err := tame(b)
	if err == nil {
		err = weigh(b, reflect.TypeFor[any]())
	}
	if err != nil {
		return nil, err
	}
	r := bytes.NewReader(b)
	d := msgpack.NewDecoder(r)
	d.SetMapDecoder(func(d *msgpack.Decoder) (any, error) {
		size, err := d.DecodeMapLen()
		m := make(map[string]any, max(size, 0))
		for ; err == nil && size > 0; size-- {
			var key any
			if key, err = d.DecodeInterface(); err == nil {
				m[fmt.Sprintf(format, key)], err = d.DecodeInterface()
			}
		}
		return m, err
	})
	value, err := d.DecodeInterface()
	return value, cmp.Or(err, atEnd(r))
}

// equal reports whether two encoded values are the same. Equal maps may be encoded in another order. The keys 1 and "1" differ.
func equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, err := decode(a, "%#v")
	y, err2 := decode(b, "%#v")
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

// encode encodes a value that others can decode. It returns an error where msgpack panics, as at a uintptr.
func encode(value any) (b []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("msgpack cannot encode a %T: %v", value, r)
		}
	}()
	b, err = msgpack.Marshal(value)
	if err == nil {
		_, err = tame(b)
	}
	return b, err
}

// tame encodes a value from elsewhere again, so that msgpack can decode it safely. msgpack
// allocates the length that a value announces before it reads the content, and needs stack for
// each list or map inside another. Types of programs may write several values for one.
func tame(b []byte) (tamed []byte, err error) {
	r := bytes.NewReader(b)
	for d := msgpack.NewDecoder(r); err == nil && (len(tamed) == 0 || r.Len() > 0); {
		tamed, err = appendTame(tamed, d, 0)
	}
	return tamed, err
}

// deepest is how many lists and maps of a value may be inside each other. Programs have a few.
const deepest = 1000

func appendTame(b []byte, d *msgpack.Decoder, depth int) ([]byte, error) {
	code, err := d.PeekCode()
	if err != nil {
		return nil, err
	}
	if depth > deepest {
		return nil, fmt.Errorf("arrays and maps are nested more than %d levels deep", deepest)
	}
	var parts int
	switch {
	case msgpcode.IsFixedArray(code), code == msgpcode.Array16, code == msgpcode.Array32:
		parts, err = d.DecodeArrayLen()
		b = binary.BigEndian.AppendUint32(append(b, msgpcode.Array32), uint32(parts))
	case msgpcode.IsFixedMap(code), code == msgpcode.Map16, code == msgpcode.Map32:
		parts, err = d.DecodeMapLen()
		b = binary.BigEndian.AppendUint32(append(b, msgpcode.Map32), uint32(parts))
		parts *= 2
	case msgpcode.IsExt(code): // a time: where msgpack expects a map, it may read a time as one, but not in this form
		at, err := d.DecodeTime()
		b = binary.BigEndian.AppendUint32(append(b, msgpcode.Ext8, 12, 0xff), uint32(at.Nanosecond()))
		return binary.BigEndian.AppendUint64(b, uint64(at.Unix())), err
	default:
		raw, err := d.DecodeRaw()
		return append(b, raw...), err
	}
	for ; err == nil && parts > 0; parts-- {
		b, err = appendTame(b, d, depth+1)
	}
	return b, err
}

// shown returns the values of a member in a form that JSON can express.
func (m Member) shown() map[string]any {
	values := m.Values()
	for key, value := range values {
		if _, err := json.Marshal(value); err != nil {
			values[key] = fmt.Sprint(value)
		}
	}
	return values
}

// MarshalJSON encodes the member, with its values. One that JSON cannot express, such as NaN, becomes a string.
func (m Member) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Name    string         `json:"name"`
		Addr    netip.AddrPort `json:"addr"`
		State   string         `json:"state"`
		Since   time.Time      `json:"since"`
		Release string         `json:"release,omitempty"`
		Why     *report.Why    `json:"why,omitempty"`
		Problem string         `json:"problem,omitempty"`
		Values  map[string]any `json:"values"`
	}{m.Name, m.Addr, m.State.String(), m.Since, m.Release, m.Why, m.Problem(), m.shown()})
}

// String returns "web-2 at 10.0.0.7:7946, alive". A name with spaces is quoted.
func (m Member) String() string {
	return fmt.Sprintf("%s at %v, %v", logs.Word(m.Name), m.Addr, m.State)
}

// A State says how a member is.
type State int

const (
	Alive   State = iota + 1
	Suspect       // does not answer at the moment; still counts as living
	Failed        // did not answer for too long
	Left          // said that it leaves
)

// String returns the name of the state in lower case.
func (s State) String() string { return name(int(s), "alive", "suspect", "failed", "left") }

// name returns the name of a constant that counts from 1.
func name(i int, names ...string) string {
	if i < 1 || i > len(names) {
		return fmt.Sprintf("unknown (%d)", i)
	}
	return names[i-1]
}
