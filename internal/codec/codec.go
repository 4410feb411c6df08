// Package codec encodes metadata values in msgpack, and decodes the values of peers safely.
//
// The msgpack library trusts its input, and a peer can publish any bytes. Decoding therefore takes three passes: sanitize checks the
// announced lengths and the nesting depth, weigh checks memory use and integer ranges against the target type, and only then the
// library decodes.
package codec

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Decode decodes an untrusted value as a T. It returns [ErrTooLarge] if the result would exceed [MaxDecoded], and another error if
// b is malformed or does not fit a T. The value is then zero.
func Decode[T any](b []byte) (value T, err error) {
	if b, err = sanitize(b); err == nil {
		err = weigh(b, reflect.TypeFor[T]())
	}
	if err == nil {
		err = unmarshal(b, &value)
	}
	if err != nil {
		var zero T
		return zero, err
	}
	return value, nil
}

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
		return errTrailing
	}
	return nil
}

var errTrailing = errors.New("trailing data after the value; it may be plain text instead of msgpack")

// DecodeAny decodes a value of unknown type. Structs become maps, and map keys become strings. The errors are those of [Decode].
func DecodeAny(b []byte) (any, error) { return decodeAny(b, "%v") }

// decodeAny converts map keys to strings with the given fmt format.
func decodeAny(b []byte, format string) (any, error) {
	b, err := sanitize(b)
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

// Equal reports whether two encoded values are equal, ignoring the order of map entries. The keys 1 and "1" differ.
func Equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, err := decodeAny(a, "%#v")
	y, err2 := decodeAny(b, "%#v")
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

// Encode encodes a value, and checks that peers can decode it. It turns panics of msgpack, for example on a uintptr, into errors.
func Encode(value any) (b []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("msgpack cannot encode a %T: %v", value, r)
		}
	}()
	b, err = msgpack.Marshal(value)
	if err == nil {
		_, err = sanitize(b)
	}
	return b, err
}

// StringContent returns the text of an encoded string without copying it, and whether b is exactly one string.
func StringContent(b []byte) (content []byte, ok bool) {
	if len(b) == 0 || !msgpcode.IsString(b[0]) {
		return nil, false
	}
	r := bytes.NewReader(b)
	size, err := msgpack.NewDecoder(r).DecodeBytesLen()
	if err != nil || size != r.Len() {
		return nil, false
	}
	return b[len(b)-size:], true
}
