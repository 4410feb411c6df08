package released

import (
	"reflect"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/swim"
	releasedswim "released.invalid/nekton/swim"
)

// addFields adds the path and kind of each exported field of a type, and of the library's types within it.
func addFields(fields map[string]reflect.Kind, path string, t reflect.Type) map[string]reflect.Kind {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	fields[path] = t.Kind()
	if t.Kind() == reflect.Struct && strings.Contains(t.PkgPath(), "/nekton/") {
		for _, f := range reflect.VisibleFields(t) {
			if f.IsExported() {
				addFields(fields, path+"."+f.Name, f.Type)
			}
		}
	}
	return fields
}

// A program like examples/parts encodes these types by field name. After a rename it would compile, and drop that field during a rollout.
func TestPacketsAndFramesKeepTheirFields(t *testing.T) {
	for _, pair := range [][2]any{{releasedswim.Packet{}, swim.Packet{}}, {releasedswim.Frame{}, swim.Frame{}}} {
		then, now := reflect.TypeOf(pair[0]), reflect.TypeOf(pair[1])
		kept := addFields(map[string]reflect.Kind{}, now.Name(), now)
		for field, kind := range addFields(map[string]reflect.Kind{}, then.Name(), then) {
			if kept[field] != kind {
				t.Errorf("%s is gone, or is no %v any more", field, kind)
			}
		}
	}
}
