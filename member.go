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

// A Member is an immutable snapshot of one member, as this node saw it. Call [Node.Member] again for the current state.
type Member struct {
	Name  string
	Addr  netip.AddrPort // where this node reaches the member; for this node, where peers reach it
	State State
	Since time.Time // when this node learned of the state; for a departure that it missed, when a peer saw it

	// Release is the version of nekton that the member runs, such as "v0.2.0", or "(devel)" for a build from a local directory.
	// It is empty if the member's version is too old to report it.
	Release string

	// Why is the reason why the member is Suspect or Failed, and nil in other states. Its String method gives a summary.
	// Do not modify it: copies of this Member share it.
	Why *report.Why

	values store.Map // encoded
}

// Get decodes the member's metadata value for a key: see [Node.Set]. Numeric types need not match as long as the integer fits, so
// reading 300 as a uint8 is an error.
//
// The error wraps [ErrNoValue] if the member has no such key, and [ErrTooLarge] if the decoded value would take more than 32 MiB of
// memory. Any other error says why the value cannot be decoded as a T.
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

// A noValue is ErrNoValue with the key and the member. It formats its text lazily, because applications often look up keys that few
// members have.
type noValue struct{ key, member string }

func (e *noValue) Error() string {
	return fmt.Sprintf("nekton: %q of %s: %v", e.key, logs.Word(e.member), ErrNoValue)
}
func (e *noValue) Unwrap() error { return ErrNoValue }

// unmarshal decodes b into value. It turns panics of msgpack into errors: for example, an array or a []byte cannot be a key of a
// map[any]any. It also rejects trailing bytes, because the first letter of unencoded text would pass for a number.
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

// Values returns all of the member's metadata by key, for status pages and similar uses. Structs become maps, and map keys become
// strings. Use [Get] if you know the type. A value that cannot be decoded, or would take more than 32 MiB of memory, is returned in
// its encoded form as a []byte.
func (m Member) Values() map[string]any {
	values := map[string]any{}
	for key, b := range m.values.All() {
		if key == checkKey {
			continue
		}
		value, err := decode(b, "%v")
		if err != nil {
			value = bytes.Clone(b) // b belongs to the node
		}
		values[string(key)] = value
	}
	return values
}

// decode decodes a value of any type. It converts map keys to strings with the given fmt format.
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

// equal reports whether two encoded values are equal, ignoring the order of map entries. The keys 1 and "1" differ.
func equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, err := decode(a, "%#v")
	y, err2 := decode(b, "%#v")
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

// encode encodes a value, and checks that peers can decode it. It turns panics of msgpack, for example on a uintptr, into errors.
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

// tame re-encodes an untrusted value so that msgpack can decode it safely. msgpack allocates the announced length before it reads
// the content, and recurses for each nested array or map. A custom encoder may write several values for one.
func tame(b []byte) (tamed []byte, err error) {
	r := bytes.NewReader(b)
	for d := msgpack.NewDecoder(r); err == nil && (len(tamed) == 0 || r.Len() > 0); {
		tamed, err = appendTame(tamed, d, 0)
	}
	return tamed, err
}

// deepest is the maximum nesting depth of arrays and maps in a value.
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
	case msgpcode.IsExt(code): // a time; msgpack can mistake other forms of it for a map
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

// MarshalJSON encodes the member with its metadata. A value that JSON cannot represent, such as NaN, becomes a string.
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

// String returns a text such as "web-2 at 10.0.0.7:7946, alive". A name with spaces is quoted.
func (m Member) String() string {
	return fmt.Sprintf("%s at %v, %v", logs.Word(m.Name), m.Addr, m.State)
}

// A State is the failure detector's view of a member. Alive and Suspect members are live.
type State int

const (
	Alive   State = iota + 1 // responds to probes
	Suspect                  // missed a probe, and can still refute the suspicion
	Failed                   // did not refute in time, and was declared failed
	Left                     // left gracefully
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
