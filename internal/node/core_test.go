package node

import (
	"reflect"
	"testing"

	"github.com/nekton-go/nekton/swim"
)

// The layers above write to the core only through the Node. So the Node hands out neither the core nor one of its parts that has
// inputs, and the methods of Core have none of the core's inputs, which return nothing or take a pointer.
func TestTheCoreIsReadOnlyFromAbove(t *testing.T) {
	core := reflect.TypeFor[*swim.Core]()
	repairs, _ := core.MethodByName("Repairs")
	for _, of := range []reflect.Type{reflect.TypeFor[*Node](), reflect.TypeFor[Core]()} {
		for i := range of.NumMethod() {
			m := of.Method(i)
			for j := range m.Type.NumOut() {
				if out := m.Type.Out(j); out == core || out == reflect.TypeFor[swim.Extended]() || out == repairs.Type.Out(0) {
					t.Errorf("%v.%s returns %v", of, m.Name, out)
				}
			}
			if of.Kind() != reflect.Interface {
				continue
			}
			if m.Type.NumOut() == 0 || m.Type.NumIn() > 0 && m.Type.In(m.Type.NumIn()-1).Kind() == reflect.Pointer {
				t.Errorf("Core.%s is an input", m.Name)
			}
		}
	}
}
