package gobwire

import (
	"bytes"
	"encoding"
	"encoding/gob"
	"errors"
	"fmt"
	"reflect"
)

// maxDepth is how deep a value may be nested: slices, maps, structs, pointers and
// interfaces within each other.
const maxDepth = 64

// MaxValueMemory is how much memory a decoded value may take, by the types that it is sent
// with. It is enough for a MiB of anything but tiny structs. Bytes.
const MaxValueMemory = 32 << 20

// EncodeValue turns a value into bytes that [DecodeValue] understands in every program that
// knows its type. Those are Go's basic types and slices of them, and what gob.Register has
// been told of. The value must not be changed meanwhile.
func EncodeValue(v any) ([]byte, error) {
	no := func(reason string) ([]byte, error) {
		return nil, fmt.Errorf("cannot encode %T for other nodes: %s", v, reason)
	}
	if tooDeep(reflect.ValueOf(v), maxDepth) {
		return no("it is nested too deep, or contains itself")
	}
	b, err := encode(&v)
	if err != nil {
		return no(err.Error())
	}
	if _, ok := check(b, MaxValueMemory); !ok {
		return no("it has too many parts")
	}
	return b, nil
}

// encode is the gob of what v points to. It runs the code of types that encode
// themselves; a panic in it becomes an error.
func encode(v any) (_ []byte, err error) {
	defer contain(&err)
	var b bytes.Buffer
	err = gob.NewEncoder(&b).Encode(v)
	return b.Bytes(), err
}

// DecodeValue turns the bytes of a value, which may come from anybody, into a value that
// shares nothing with them. It is an error if the type is not registered here.
func DecodeValue(b []byte) (v any, err error) {
	err = decode("value", b, MaxValueMemory, &v)
	return v, err
}

// decode reads the one value of a gob stream into what out points to.
func decode(what string, b []byte, memory int, out any) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("gobwire: malformed %s: %w", what, err)
		}
	}()
	defer contain(&err)
	safe, ok := check(b, memory)
	if !ok {
		return errors.New("not one complete value, or nested too deep, or too large when decoded")
	}
	return gob.NewDecoder(bytes.NewReader(safe)).Decode(out)
}

// contain turns a panic in the code of a user's type into an error. It is deferred.
func contain(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("panic: %v", p)
	}
}

// tooDeep reports whether a value is nested deeper than room. Gob encodes by
// recursion, and would not survive a cycle.
func tooDeep(v reflect.Value, room int) bool {
	if room < 0 {
		return true
	}
	if !v.IsValid() || flat(v.Kind()) || encodesItself(v.Type()) {
		return false
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		return !v.IsNil() && tooDeep(v.Elem(), room-1)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() && tooDeep(v.Field(i), room-1) {
				return true
			}
		}
	case reflect.Slice, reflect.Array:
		if flat(v.Type().Elem().Kind()) {
			return false
		}
		for i := range v.Len() {
			if tooDeep(v.Index(i), room-1) {
				return true
			}
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			if tooDeep(it.Key(), room-1) || tooDeep(it.Value(), room-1) {
				return true
			}
		}
	}
	return false
}

// encodesItself reports whether gob calls a method of a type, and does not look into its values.
func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[gob.GobEncoder]()) || p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
}

// flat reports whether values of a kind hold no others.
func flat(k reflect.Kind) bool { return k <= reflect.Complex128 || k == reflect.String }
