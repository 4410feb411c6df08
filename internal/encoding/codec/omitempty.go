package codec

import (
	"reflect"
	"slices"

	"github.com/vmihailenco/tagparser/v2"
)

// Under the tag omitempty, msgpack judges a struct without the method IsZero by its exported fields, even if the struct encodes itself.
// So it drops every netip.Addr and big.Int.

// isDropped reports whether the value of a field with the tag omitempty is set, and msgpack takes it for empty.
func isDropped(v reflect.Value) bool {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || v.IsZero() || !mayPassForEmpty(v.Type()) {
		return false
	}
	return !slices.ContainsFunc(fieldsOf(v.Type()).list, func(f reflect.StructField) bool {
		field := valueOfField(v, f)
		return field.IsValid() && !field.IsZero()
	})
}

// mayPassForEmpty reports whether a type is a struct that encodes itself, and has nothing that always tells msgpack whether it is set.
func mayPassForEmpty(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || !encodesItself(t) || t.Implements(reflect.TypeFor[interface{ IsZero() bool }]()) {
		return false
	}
	return !slices.ContainsFunc(fieldsOf(t).list, func(f reflect.StructField) bool { return !hasOmitEmpty(t, f) })
}

func hasOmitEmpty(t reflect.Type, f reflect.StructField) bool {
	return hasOption(f, "omitempty") || hasStructOption(t, "omitempty")
}

// hasStructOption reports whether a struct has an option for all its fields, which is a tag of its own field _msgpack.
func hasStructOption(t reflect.Type, option string) bool {
	f, _ := t.FieldByName("_msgpack")
	return len(f.Index) == 1 && hasOption(f, option)
}

func hasOption(f reflect.StructField, option string) bool {
	return tagparser.Parse(f.Tag.Get("msgpack")).HasOption(option)
}
