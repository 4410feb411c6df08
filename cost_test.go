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
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// many is how many members there are, and how many values one of them publishes, in tests of what a change costs.
const many = 10_000

// startOn starts a node in virtual time that joins "a", and kills it when the test ends.
func startOn(t *testing.T, network *nektontest.Network, name string, values map[string]any) *nekton.Node {
	n, err := nekton.Start(nekton.Config{Name: name, Join: []string{"a"}, Network: network.Host(name), Values: values,
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	return n
}

// counterOf returns the value of node "a" that the tests change, as node at knows it.
func counterOf(at *nekton.Node) int {
	m, _ := at.Member("a")
	value, _ := nekton.Get[int](m, "key-77")
	return value
}

// setting runs f with two nodes, of which the first publishes many values, and a function that changes one of these.
func setting(t *testing.T, f func(t *testing.T, set func(), writer, reader *nekton.Node)) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		values, next := map[string]any{}, many
		for i := range many {
			values[fmt.Sprint("key-", i)] = i
		}
		writer, reader := startOn(t, &network, "a", values), startOn(t, &network, "b", nil)
		if time.Sleep(10 * time.Second); counterOf(reader) != 77 {
			t.Fatal("the values have not arrived")
		}
		set := func() {
			next++
			if err := writer.Set("key-77", next); err != nil || counterOf(writer) != next {
				t.Fatal("the value is not set", err)
			}
		}
		for range 3 {
			set()
			time.Sleep(time.Second)
		}
		f(t, set, writer, reader)
	})
}

// costs fails the test if f allocates more. Memory stands for work here: what copies or sorts a table allocates it.
func costs(t *testing.T, what string, most uint64, f func()) {
	t.Helper()
	if each := bytesPerCall(f); each > most {
		t.Errorf("%s: %d bytes are allocated, want %d at most", what, each, most)
	}
}

// bytesPerCall is how much all goroutines allocate while f runs.
func bytesPerCall(f func()) uint64 {
	const runs = 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		f()
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / runs
}

// A change of one of many values costs the work of one, at the node that makes it and at those that read it.
func TestAChangeCostsAChangeAndNotATable(t *testing.T) {
	testkit.SkipIfShort(t)
	setting(t, func(t *testing.T, set func(), writer, reader *nekton.Node) {
		costs(t, "a change that another node has read", 60_000, func() {
			set()
			if time.Sleep(time.Second); counterOf(reader) != counterOf(writer) {
				t.Fatal("a second later, the other node has an old value")
			}
		})
		sent := writer.Stats().BytesSent
		set()
		if time.Sleep(time.Second); writer.Stats().BytesSent-sent > 1400 {
			t.Errorf("a change takes %d bytes of packets; are old keys still gossiped?", writer.Stats().BytesSent-sent)
		}
		writer.Meet(many)
		synctest.Wait()
		costs(t, "Set and Member among many members", 20_000, set)
	})
}

// EachMember allocates nothing, also in the first call after a change. The runtime allocates for itself now and then, so a second
// cluster has the last word: what EachMember allocates shows in both.
func TestEachMemberAllocatesNothing(t *testing.T) {
	measure := func() (each uint64) {
		synctest.Test(t, func(t *testing.T) {
			n := startOn(t, new(nektontest.Network), "a", nil)
			n.Meet(many)
			if err := n.Set("key", 1); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			each = bytesPerCall(func() { visitMembers(t, n) })
		})
		return each
	}
	if each := measure(); each > 0 && measure() > 0 {
		t.Errorf("%d bytes are allocated", each)
	}
}

// visitMembers is a function of its own. The compiler copies the closures of measure, and inlines no iterator in the copies.
func visitMembers(t *testing.T, n *nekton.Node) {
	for m := range n.EachMember() {
		if m.Name == "" {
			t.Error("a member without a name")
		}
	}
}

// BenchmarkSet changes one of many values among many members, and looks a member up.
func BenchmarkSet(b *testing.B) {
	for _, size := range []int{10, many} {
		b.Run(fmt.Sprint("members=", size), func(b *testing.B) {
			var network nektontest.Network
			values := map[string]any{}
			for i := range size {
				values[fmt.Sprint("key-", i)] = i
			}
			n, err := nekton.Start(nekton.Config{
				Name: "a", Values: values, Network: network.Host("a"), Logger: slog.New(slog.DiscardHandler),
				Timing: nekton.Timing{ProbeInterval: time.Hour}, // since the members would not answer
			})
			if err != nil {
				b.Fatal(err)
			}
			defer n.Kill()
			n.Meet(size)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, there := n.Member("member-7"); n.Set("key-7", -i) != nil || !there {
					b.Fatal("no value, or no member")
				}
			}
		})
	}
}

// These members have no round-trip time yet, which takes about 25 bytes more. A loop that has caught up keeps nothing.
func TestAKnownMemberTakesLittleMemory(t *testing.T) {
	const members = 2000
	synctest.Test(t, func(t *testing.T) {
		heap := func() int {
			synctest.Wait()
			runtime.GC()
			runtime.GC() // for pools
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc)
		}
		n := startOn(t, new(nektontest.Network), "a", nil)
		for range 3 {
			go func() {
				for range n.Events(t.Context()) {
				}
			}()
		}
		before := heap()
		n.Meet(members)
		each := (heap() - before) / members
		if t.Logf("%d bytes per member", each); each > 530 {
			t.Error("the bound is 530")
		}
	})
}

// Members come and go under new names and addresses, as the pods of a Deployment do. Once the bound on remembered members is
// reached, no collection in any layer of a node grows, and a name costs no more work. The test calls neither Gone nor Stats.
func TestEverNewNamesLevelOff(t *testing.T) {
	testkit.SkipIfShort(t)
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
		for _, field := range []string{"nekton.cluster.goneByName", "member.entries.own"} {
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
