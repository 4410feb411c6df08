package hints

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// A Hint is a nekton.LeaseHint.
type Hint struct {
	Lease  string
	Holder string
	Token  int64
}

// supersedes reports whether h is a later hint than other, which may have no holder. Conflicting voter lists can issue one token twice,
// so the holder's name breaks a tie.
func (h Hint) supersedes(other Hint) bool {
	return other.Holder == "" || cmp.Or(cmp.Compare(h.Token, other.Token), cmp.Compare(h.Holder, other.Holder)) > 0
}

// An Index has the members that announce a lease, so that a lookup does not visit the others. The zero value is empty. It is safe for
// concurrent use.
type Index struct {
	mu      sync.Mutex    // guards what follows; taken after the engine's lock
	holders []holder      // sorted by name; immutable
	changed chan struct{} // closed at the next change of an announcement; nil until it is read
}

type holder struct {
	name   string
	values store.Map
}

// hint returns the holder's announcement under a key, if it has a valid one.
func (h holder) hint(key types.StoreKey) (Hint, bool) {
	value, _ := h.values.Get(key)
	a, ok := decode(key, value)
	return Hint{Lease: a.Lease, Holder: h.name, Token: a.Token}, ok
}

func (x *Index) read() (holders []holder, changed <-chan struct{}) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.changed == nil {
		x.changed = make(chan struct{})
	}
	return x.holders, x.changed
}

// LookUp returns the hint for a lease, and a channel that is closed when it may have changed.
func (x *Index) LookUp(lease string) (best Hint, changed <-chan struct{}) {
	best.Lease = lease
	key := keyOf(lease)
	holders, changed := x.read()
	for _, h := range holders {
		if hint, ok := h.hint(key); ok && hint.supersedes(best) {
			best = hint
		}
	}
	return best, changed
}

// All returns the hints that have a holder, sorted by lease.
func (x *Index) All() []Hint {
	best := map[string]Hint{}
	holders, _ := x.read()
	for _, h := range holders {
		for key := range keysIn(h.values) {
			if hint, ok := h.hint(key); ok && hint.supersedes(best[hint.Lease]) {
				best[hint.Lease] = hint
			}
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b Hint) int { return cmp.Compare(a.Lease, b.Lease) })
}

// Update records a member's current metadata. The announcements of a member that is not credible are ignored.
func (x *Index) Update(name string, values store.Map, isCredible bool) {
	isHolder := isCredible && hasAnnouncements(values)
	x.mu.Lock()
	defer x.mu.Unlock()
	i, wasHolder := slices.BinarySearchFunc(x.holders, name, func(h holder, name string) int { return cmp.Compare(h.name, name) })
	switch {
	case isHolder && !wasHolder:
		x.holders = slices.Concat(x.holders[:i], []holder{{name, values}}, x.holders[i:])
	case !isHolder && wasHolder:
		x.holders = slices.Concat(x.holders[:i], x.holders[i+1:])
	case isHolder && Differ(values, x.holders[i].values):
		x.holders = slices.Concat(x.holders[:i], []holder{{name, values}}, x.holders[i+1:])
	default:
		return
	}
	if x.changed != nil {
		close(x.changed)
		x.changed = nil
	}
}

// Clear forgets all announcements. A closed node would not learn that they have ended.
func (x *Index) Clear() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.holders = nil
}
