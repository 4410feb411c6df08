//go:build go1.25

package nekton_test

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Members come and go under new names and addresses, as the pods of a Deployment do. Once the bound on remembered members is
// reached, no collection in any layer of a node grows, and a name costs no more work. The test calls neither Gone nor Stats.
func TestEverNewNamesLevelOff(t *testing.T) {
	const bound, names = 8, 48
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		start := func(name string) *nekton.Node {
			n, err := nekton.StartWithMaxMembers(nekton.Config{Name: name, Join: []string{"a"}, Network: network.Host(name),
				Values: map[string]any{"key": name}, Logger: slog.New(slog.DiscardHandler)}, bound)
			if err != nil {
				t.Fatal(err)
			}
			n.Handle("topic", func(nekton.Message) ([]byte, error) { return nil, nil })
			return n
		}
		a, b := start("a"), start("b")
		defer a.Kill()
		defer b.Kill()
		go func() {
			for range a.Events(t.Context()) {
				<-t.Context().Done() // a stalled loop
			}
		}()
		churn := func(first int) (elements map[string]int, allocations uint64) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for i := first; i < first+names; i++ {
				n := start(fmt.Sprint("pod-", i))
				time.Sleep(1500 * time.Millisecond)
				_, asked := a.Ask(t.Context(), n.Name(), "topic", nil)
				_, answered := n.Ask(t.Context(), "a", "topic", nil)
				if err := errors.Join(asked, answered, n.Broadcast("topic", nil)); err != nil {
					t.Error(err)
				}
				if time.Sleep(time.Second / 2); i%2 == 0 {
					_ = n.Close()
				}
				n.Kill()
				time.Sleep(1500 * time.Millisecond)
			}
			synctest.Wait()
			runtime.ReadMemStats(&after)
			c := inventory{map[string]int{}, map[uintptr]bool{}}
			c.count("Node", reflect.ValueOf(a))
			return c.elements, after.Mallocs - before.Mallocs
		}
		churn(100) // with the next call, it fills the bound and the caches that expire within five minutes
		elements, allocations := churn(200)
		laterElements, laterAllocations := churn(300)
		for field, later := range laterElements {
			if later > elements[field]+names/2 {
				t.Errorf("%s grows from %d to %d elements within %d names", field, elements[field], later, names)
			}
		}
		if laterAllocations > allocations*11/10 {
			t.Errorf("%d names take %d allocations, and the next take %d", names, allocations, laterAllocations)
		}
		for _, field := range []string{"nekton.cluster.members", "member.Table.members"} {
			if got := laterElements[field]; got < bound || got > bound+3 {
				t.Errorf("%s has %d elements, want the %d remembered members and the live ones", field, got, bound)
			}
		}
	})
}

// An inventory counts the elements of all maps and slices that a value refers to, by struct field. It skips bytes, and the test network.
type inventory struct {
	elements map[string]int
	seen     map[uintptr]bool
}

func (c inventory) count(field string, v reflect.Value) {
	if !v.IsValid() || strings.Contains(v.Type().PkgPath(), "nektontest") || strings.HasSuffix(v.Type().PkgPath(), "transport/network") {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !c.seen[v.Pointer()] {
			c.seen[v.Pointer()] = true
			c.count(field, v.Elem())
		}
	case reflect.Interface:
		c.count(field, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			c.count(v.Type().String()+"."+v.Type().Field(i).Name, v.Field(i))
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		if v.Kind() != reflect.Map && v.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		c.elements[field] += v.Len()
		for key, element := range v.Seq2() {
			c.count(field, key)
			c.count(field, element)
		}
	}
}
