package nekton

import (
	"bytes"
	"context"
	"iter"

	"github.com/nekton-go/nekton/types"
)

// A Value is one member's metadata value for the key passed to [Watch].
type Value[T any] struct {
	Member Member
	Value  T
	Err    error // as returned by [Get]; [ErrNoValue] if the member deleted the key or is gone
}

// Watch follows one metadata key across all members. It yields the current values, and then each change. If a value changes several
// times while the loop body is running, only the latest is delivered. The loop ends when ctx ends or the node is closed.
//
//	backends := map[string]string{}
//	for v := range nekton.Watch[string](ctx, node, "http") {
//		if backends[v.Member.Name] = v.Value; v.Err != nil {
//			delete(backends, v.Member.Name)
//		}
//	}
func Watch[T any](ctx context.Context, node *Node, key string) iter.Seq[Value[T]] {
	return func(yield func(Value[T]) bool) {
		told := map[string][]byte{} // encoded, by member
		for e := range node.Events(ctx) {
			name := e.Member.Name
			value, there := e.Member.values.Get(types.StoreKey(key))
			switch e.Kind {
			case Joined, Updated:
			case Gone:
				there = false
			default:
				continue
			}
			before, known := told[name]
			if there == known && bytes.Equal(value, before) {
				continue
			}
			v := Value[T]{Member: e.Member, Err: ErrNoValue}
			if delete(told, name); there {
				told[name] = value
				v.Value, v.Err = Get[T](e.Member, key)
			}
			if !yield(v) {
				return
			}
		}
	}
}
