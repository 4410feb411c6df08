package dialect

import "github.com/nekton-go/nekton/swim/member"

// A Selection is swim.Selection: it restricts the members that are chosen for gossip and push-pulls. A nil Selection allows all.
type Selection struct {
	Names  map[string]bool
	Always string // a member that is chosen every time, or ""
}

// Allows reports whether a member may be chosen.
func (s *Selection) Allows(name string) bool { return s == nil || s.Names[name] }

// First returns how many members to choose, and those that come first. Without a selection these are k and first.
func (s *Selection) First(view member.View, k int, first []member.Member) (int, []member.Member) {
	if s == nil {
		return k, first
	}
	if m := view.Get(s.Always); m.State.Live() {
		return max(1, k), []member.Member{m}
	}
	return max(1, k), nil
}
