package report

// This file merges the nodes' views of the shard groups.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/nekton-go/nekton/internal/logs"
)

// A ShardGroup is a group of package shard, according to all nodes that responded.
type ShardGroup struct {
	Name    string        `json:"name"`
	Keys    int           `json:"keys"`          // in the longest list
	Running int           `json:"running"`       // on the members that have reported
	Members []ShardMember `json:"members"`       // sorted by name; without those that only vote or route
	Waits   []Wait        `json:"waits"`         // sorted by cause and member
	Key     *KeyState     `json:"key,omitempty"` // see AskShards
}

// A ShardMember is a member that owns keys, offers to, or is excluded.
type ShardMember struct {
	Name     string `json:"name"`
	State    string `json:"state"`            // "owner", "unavailable", "draining", "excluded", or "standby" if it is not placed yet
	Reason   string `json:"reason,omitempty"` // why it is excluded
	Reported bool   `json:"reported"`         // Owned and Running are known
	Owned    int    `json:"owned"`
	Running  int    `json:"running"`
}

func groupTitle(name string) string {
	if name == "" {
		return "default shard group"
	}
	return "shard group " + logs.Word(name)
}

// String returns a summary, such as "Shard group queues: 58 of 60 keys run".
func (g *ShardGroup) String() string {
	var unreported []string
	for _, m := range g.Members {
		if !m.Reported {
			unreported = append(unreported, m.Name)
		}
	}
	text := fmt.Sprintf("%d of %d keys run", g.Running, g.Keys)
	switch {
	case len(unreported) > 0 && g.Keys == 0:
		text = "no report from " + commaList(unreported)
	case len(unreported) > 0:
		text += ", not counting those of " + commaList(unreported)
	case g.Keys == 0:
		text = "no member offers keys"
	}
	return capitalize(groupTitle(g.Name)) + ": " + text
}

// ExplainKey returns a sentence about the key that was passed to [AskShards].
func (g *ShardGroup) ExplainKey(key string) string {
	state := "is hidden from this host"
	if g.Key != nil {
		state = g.Key.String()
	}
	return fmt.Sprintf("In the %s, %s %s", groupTitle(g.Name), logs.Word(key), state)
}

// Shards returns the shard groups that the nodes report, sorted by name.
func (c *Cluster) Shards() []ShardGroup {
	groups := []ShardGroup{}
	for _, views := range c.groupViews() {
		groups = append(groups, views.merge())
	}
	return groups
}

// A groupView is what one node reports about a group.
type groupView struct {
	*ShardView
	by *Reply
}

func (v groupView) places(member string) bool {
	_, found := slices.BinarySearch(v.Placed, member)
	return found
}

// groupViews are the views of one group. There is at least one, and the first has the current placement.
type groupViews []groupView

func (c *Cluster) groupViews() (all []groupViews) {
	byName := map[string]groupViews{}
	for i := range c.Nodes {
		r := &c.Nodes[i]
		for j := range r.Shards {
			v := &r.Shards[j]
			byName[v.Group] = append(byName[v.Group], groupView{v, r})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		slices.SortStableFunc(byName[name], byCurrency)
		all = append(all, byName[name])
	}
	return all
}

// byCurrency puts nodes with quorum first, and then later placements.
func byCurrency(a, b groupView) int {
	switch {
	case a.by.Majority == b.by.Majority:
		return cmp.Compare(b.Roster, a.Roster)
	case a.by.Majority:
		return -1
	}
	return 1
}

func (views groupViews) of(member string) (v groupView, ok bool) {
	i := slices.IndexFunc(views, func(v groupView) bool { return v.by.Name == member })
	if i < 0 {
		return v, false
	}
	return views[i], true
}

func (views groupViews) merge() ShardGroup {
	g := ShardGroup{Name: views[0].Group, Members: []ShardMember{}, Waits: views.waits(), Key: views.keyState()}
	names := slices.AppendSeq(slices.Clone(views[0].Placed), maps.Keys(views[0].Excluded))
	for _, v := range views {
		g.Keys = max(g.Keys, v.Keys)
		if v.Offers {
			names = append(names, v.by.Name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		m := views.member(name, g.Waits)
		g.Members = append(g.Members, m)
		g.Running += m.Running
	}
	return g
}

func (views groupViews) member(name string, waits []Wait) ShardMember {
	own, hasView := views.of(name)
	isPlaced := views[0].places(name)
	reason, isExcluded := views[0].Excluded[name]
	m := ShardMember{Name: name, State: "standby", Reason: reason, Reported: hasView || !isPlaced}
	if hasView && isPlaced {
		m.Owned = own.Owned
		m.Running = own.Running
	}

	outage := slices.IndexFunc(waits, func(w Wait) bool { return w.Cause == OwnerUnavailable && w.Member == name })
	switch {
	case isExcluded:
		m.State = "excluded"
	case outage >= 0:
		m.State = "unavailable"
		m.Reported = true
		m.Owned = waits[outage].Keys
	case hasView && own.Draining:
		m.State = "draining"
	case isPlaced:
		m.State = "owner"
	}
	return m
}

// waits returns one wait for each cause and member.
func (views groupViews) waits() []Wait {
	type identity struct{ cause, member string }
	merged := map[identity]Wait{}
	firsthand := map[identity]Wait{}
	for _, v := range views {
		for _, w := range v.Waits {
			id := identity{w.Cause, w.Member}
			switch {
			case views.contradict(w):
			case w.Member == v.by.Name:
				firsthand[id] = w
			default:
				merged[id] = mergeWaits(merged[id], w)
			}
		}
	}
	for id, w := range firsthand {
		if w.Overdue || !merged[id].Overdue { // a member that keeps restarting does not know for how long
			merged[id] = w
		}
	}

	waits := slices.AppendSeq([]Wait{}, maps.Values(merged))
	slices.SortFunc(waits, func(a, b Wait) int { return cmp.Or(cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Member, b.Member)) })
	return waits
}

// contradict reports whether a wait comes from a node that is out of touch with the group.
func (views groupViews) contradict(w Wait) bool {
	switch w.Cause {
	case NoOwner:
		return len(views[0].Placed) > 0
	case OwnerUnavailable:
		own, hasView := views.of(w.Member)
		runsKeys := hasView && own.Running > 0
		return runsKeys || !views[0].places(w.Member)
	}
	return false
}

// mergeWaits combines the reports of two nodes. The first may be the zero value.
func mergeWaits(a, b Wait) Wait {
	w := a
	if a.Cause == "" || b.Keys > a.Keys {
		w = b
	}
	if w.Cause == StuckCall || w.Cause == StartsBlocked { // each node counts only the keys that it owns
		w.Keys = a.Keys + b.Keys
	}
	w.For = max(a.For, b.For)
	w.Overdue = a.Overdue || b.Overdue
	return w
}
