package gobwire

import (
	"encoding"
	"encoding/gob"
	"maps"
	"reflect"
	"sync/atomic"
	"time"
)

// An Encoded is a value that may be read many times. Decoding takes far longer than copying the result, so the first result is cached,
// and readers get deep copies of it. An Encoded is safe for concurrent use.
type Encoded struct {
	Bytes []byte // from [EncodeValue]; they must not change

	kept atomic.Pointer[any] // the cached value; it shares no mutable memory with callers
}

// maxExpansion limits a cached value's memory to this multiple of its encoded size, because a store's limits count only encoded bytes.
const maxExpansion = 16

// Decode is like [DecodeValue], but uses the cache. The caller may modify the result. Errors are not cached, since the type may be
// registered later.
func (e *Encoded) Decode(ds *Decoders) (value any, err error) {
	if kept := e.kept.Load(); kept != nil {
		return deepCopy(*kept), nil
	}
	used, err := ds.decode("value", e.Bytes, MaxValueMemory, &value)
	if err != nil || !isCopyable(reflect.ValueOf(value)) {
		return value, err
	}
	if used <= maxExpansion*len(e.Bytes) {
		kept := deepCopy(value)
		e.kept.Store(&kept)
	}
	return value, nil
}

// isCopyable reports whether deepCopy reaches all mutable parts of a decoded value. Gob sets only exported fields, and builds no cycles,
// but a type that decodes itself may do both.
func isCopyable(v reflect.Value) bool {
	if !v.IsValid() || flat(v.Kind()) || v.Type() == reflect.TypeFor[time.Time]() || v.IsZero() {
		return true
	}
	if decodesItself(v.Type()) {
		return false
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		return isCopyable(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if !isCopyable(v.Field(i)) {
				return false
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range nestedElements(v) {
			if !isCopyable(v.Index(i)) {
				return false
			}
		}
	case reflect.Map:
		if isFlatMap(v.Type()) {
			return true
		}
		for it := v.MapRange(); it.Next(); {
			if !isCopyable(it.Key()) || !isCopyable(it.Value()) {
				return false
			}
		}
	}
	return true
}

// decodesItself reports whether gob may call a method of a type to decode its values.
func decodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[gob.GobDecoder]()) || p.Implements(reflect.TypeFor[encoding.BinaryUnmarshaler]())
}

// nestedElements returns the length of a slice or an array, or zero if its elements hold no other values.
func nestedElements(v reflect.Value) int {
	if flat(v.Type().Elem().Kind()) {
		return 0
	}
	return v.Len()
}

// deepCopy returns a copy of a value for which isCopyable holds.
func deepCopy(value any) any {
	unshare(reflect.ValueOf(&value).Elem())
	return value
}

// unshare replaces all that the variable v refers to with copies.
func unshare(v reflect.Value) {
	if flat(v.Kind()) || !v.CanSet() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(copyOf(v.Elem()))
	case reflect.Pointer:
		v.Set(copyOf(v.Elem()).Addr())
	case reflect.Struct:
		for i := range v.NumField() {
			unshare(v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case reflect.Array:
		for i := range nestedElements(v) {
			unshare(v.Index(i))
		}
	case reflect.Map:
		v.Set(copyOfMap(v))
	}
}

// copyOf returns a new variable with a deep copy of v.
func copyOf(v reflect.Value) reflect.Value {
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	unshare(variable)
	return variable
}

func copyOfMap(v reflect.Value) reflect.Value {
	if labels, ok := v.Interface().(map[string]string); ok { // the most common map, which the runtime copies without hashing
		return reflect.ValueOf(maps.Clone(labels))
	}
	copied := reflect.MakeMapWithSize(v.Type(), v.Len())
	key := reflect.New(v.Type().Key()).Elem()
	element := reflect.New(v.Type().Elem()).Elem()
	for it := v.MapRange(); it.Next(); {
		key.SetIterKey(it)
		unshare(key)
		element.SetIterValue(it)
		unshare(element)
		copied.SetMapIndex(key, element)
	}
	return copied
}
