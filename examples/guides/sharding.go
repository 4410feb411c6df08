package guides

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/nekton-go/nekton"
)

// moves returns the local keys that belong to another member now, by the name of that member.
func moves(node *nekton.Node, members []nekton.Member, keys []string) map[string][]string {
	byOwner := map[string][]string{}
	for _, key := range keys {
		if owner := nekton.Owners(key, members, 1); len(owner) > 0 && owner[0].Name != node.Name() {
			byOwner[owner[0].Name] = append(byOwner[owner[0].Name], key)
		}
	}
	return byOwner
}

// trackServing keeps list up to date with the members that publish serving=true, until ctx ends.
func trackServing(ctx context.Context, node *nekton.Node, list *atomic.Pointer[[]nekton.Member]) {
	serving := map[string]nekton.Member{}
	for v := range nekton.Watch[bool](ctx, node, "serving") {
		if v.Err == nil && v.Value {
			serving[v.Member.Name] = v.Member
		} else {
			delete(serving, v.Member.Name) // it is draining, has failed or has left
		}
		members := slices.Collect(maps.Values(serving))
		list.Store(&members)
	}
}
