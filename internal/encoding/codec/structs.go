package codec

import (
	"cmp"
	"reflect"
	"strings"
)

// structs caches the fields of struct types during one walk over a value.
type structs struct{ byType map[reflect.Type]fields }

// fields holds the fields of a struct, by msgpack name and in declaration order.
type fields struct {
	named map[string]reflect.StructField
	list  []reflect.StructField
}

func (s *structs) fieldsOf(t reflect.Type) fields {
	f, known := s.byType[t]
	if known {
		return f
	}
	f.named = map[string]reflect.StructField{}
	for _, field := range reflect.VisibleFields(t) { // with those of embedded structs
		if name, _, _ := strings.Cut(field.Tag.Get("msgpack"), ","); field.IsExported() && name != "-" {
			f.named[cmp.Or(name, field.Name)] = field
			if !field.Anonymous {
				f.list = append(f.list, field)
			}
		}
	}
	if s.byType == nil {
		s.byType = map[reflect.Type]fields{}
	}
	s.byType[t] = f
	return f
}
