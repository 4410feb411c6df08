package voters

import (
	"fmt"
	"slices"
)

// nextVoters returns the list that all members are to adopt next, or nil if each has the goal. lists holds the list of each live member.
func nextVoters(lists map[string][]string, goal []string) (next []string, err error) {
	alive := func(name string) bool { _, is := lists[name]; return is }
	having := listsWithQuorum(lists)
	done, allAlive, anyList := true, true, false
	for _, list := range lists {
		done = done && slices.Equal(list, goal)
		allAlive = allAlive && !slices.ContainsFunc(list, func(voter string) bool { return !alive(voter) })
		anyList = anyList || len(list) > 0
	}
	switch {
	case done:
		return nil, nil
	case !anyList:
		return nil, ErrNoVoters
	case 2*count(goal, alive) <= len(goal):
		return nil, fmt.Errorf("%w for a quorum of %v", ErrNoMajority, goal)
	case len(having) == 1:
		return step(having[0], goal, alive), nil
	case allAlive:
		return goal, nil
	}
	return nil, fmt.Errorf("%w, or their voter lists differ", ErrNoMajority)
}

// listsWithQuorum returns those of the members' lists that have a quorum, each once.
func listsWithQuorum(lists map[string][]string) (having [][]string) {
	for _, list := range lists {
		if !slices.ContainsFunc(having, func(l []string) bool { return slices.Equal(l, list) }) && isHeldByQuorum(lists, list) {
			having = append(having, list)
		}
	}
	return having
}

// isHeldByQuorum reports whether more than half of the voters of a list have it, or have none.
func isHeldByQuorum(lists map[string][]string, list []string) bool {
	return 2*count(list, func(voter string) bool {
		theirs, alive := lists[voter]
		return alive && (len(theirs) == 0 || slices.Equal(theirs, list))
	}) > len(list)
}

func count(names []string, is func(string) bool) (sum int) {
	for _, name := range names {
		if is(name) {
			sum++
		}
	}
	return sum
}

// step returns a list with one name more or less, on the way to the goal. It removes failed voters and adds live ones first, so that
// every intermediate list has a quorum if the first and the last have one.
func step(from, goal []string, alive func(string) bool) []string {
	more, less := without(goal, from...), without(from, goal...)
	if i := slices.IndexFunc(less, func(name string) bool { return !alive(name) }); i >= 0 {
		return without(from, less[i])
	}
	switch i := slices.IndexFunc(more, alive); {
	case i < 0 && len(less) > 0:
		return without(from, less[0])
	case len(more) > 0:
		return sorted(append(slices.Clone(from), more[max(i, 0)]))
	}
	return goal // some members do not have the goal yet
}

// without returns a copy of a list that lacks some names.
func without(list []string, names ...string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(name string) bool { return slices.Contains(names, name) })
}
