package shard

import (
	"fmt"
	"slices"

	"github.com/nekton-go/nekton/swim/member"
)

// MaxKeys is the highest number of keys in a call of [Group.SetKeys] or [Group.Run].
const MaxKeys = 100_000

// A keyList is the keys that a member offers to run. It is immutable.
type keyList struct {
	sorted []string
	hash   uint64 // never zero. Members compare it, so it is the same in all releases
}

func newKeyList(keys []string) (*keyList, error) {
	if len(keys) > MaxKeys {
		return nil, fmt.Errorf("%w: there are %d keys, the limit is %d", ErrConfig, len(keys), MaxKeys)
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(keys)))
	var hash uint64
	for _, key := range sorted {
		hash = member.Extend(hash, member.Hash(key))
	}
	return &keyList{sorted: sorted, hash: hash | 1}, nil
}

func (l *keyList) has(key string) bool {
	_, ok := slices.BinarySearch(l.sorted, key)
	return ok
}

// SetKeys replaces the list of keys for [Group.Serve], before or while that runs. Added keys start, the calls of removed keys are canceled
// with [ErrRemoved], and the others go on undisturbed. SetKeys waits for none of that. Repeated keys count once.
//
// Give every member the whole list, since a key runs only if its owner has it. Lists that differ are safe.
//
// The error wraps [ErrConfig] if there are more than [MaxKeys], or [Group.Run] is running. The list is then unchanged.
func (g *Group) SetKeys(keys []string) error {
	list, err := newKeyList(keys)
	if err != nil {
		return fmt.Errorf("shard: set the keys of %q: %w", g.config.Name, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.runner.Load()
	if r != nil && !r.serves {
		return fmt.Errorf("shard: set the keys of %q: %w: the keys of Run are fixed; use Serve", g.config.Name, ErrConfig)
	}
	if g.keys != nil && slices.Equal(g.keys.sorted, list.sorted) {
		return nil
	}
	g.keys = list
	if r != nil {
		r.wantedKeys.Store(list)
		r.wake()
	}
	return nil
}
