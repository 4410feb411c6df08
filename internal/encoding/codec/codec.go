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
// b is malformed or does not fit a T. The value is then zero. A string or a number takes at most two allocations.
func Decode[T any](b []byte) (value T, err error) {
	state := new(struct { // one allocation for both, since both escape
		r     bytes.Reader
		value T
	})
	d := msgpack.GetDecoder()
	if err = check(d, &state.r, b, reflect.TypeFor[T]()); err != nil {
		return value, err
	}
	if err = unmarshal(d, &state.value); err != nil {
		return value, err
	}
	if err = atEnd(&state.r); err != nil {
		return value, err
	}
	msgpack.PutDecoder(d) // only now: a failure can leave state in d that Reset does not clear
	return state.value, nil
}

// check runs the first two passes over b, with t as the target type. If they succeed, d reads the sanitized value through r.
func check(d *msgpack.Decoder, r *bytes.Reader, b []byte, t reflect.Type) (err error) {
	rewind := func() { r.Reset(b); d.Reset(r) }
	rewind()
	if !isOneScalar(d, r) { // a single scalar is safe as it is
		if b, err = sanitize(b); err != nil {
			return err
		}
	}
	rewind()
	err = weigh(d, t)
	rewind()
	return err
}

// unmarshal decodes the next value. It turns panics of msgpack into errors: for example, an array cannot be a key of a map[any]any.
func unmarshal(d *msgpack.Decoder, value any) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("msgpack: %v", r)
		}
	}()
	return d.Decode(value)
}

// atEnd rejects trailing bytes, because the first letter of unencoded text would pass for a number.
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
	r := new(bytes.Reader)
	d := msgpack.NewDecoder(r)
	if err := check(d, r, b, reflect.TypeFor[any]()); err != nil {
		return nil, err
	}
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
