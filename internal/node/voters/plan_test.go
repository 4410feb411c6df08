package voters

import (
	"slices"
	"testing"
)

// subsets yields all lists of the names a, b, c and so on.
func subsets(names int) (all [][]string) {
	for bits := range 1 << names {
		list := []string{}
		for i := range names {
			if bits>>i&1 == 1 {
				list = append(list, string(rune('a'+i)))
			}
		}
		all = append(all, list)
	}
	return all
}

// Each voter counts for one list at most. So two lists that differ by one name never both have a majority, whoever has which.
func TestVoterListsThatDifferByOneNameNeverBothHaveQuorum(t *testing.T) {
	other := []string{"z"}
	for names := range 7 {
		list := subsets(names)[1<<names-1]
		longer := append(slices.Clone(list), string(rune('a'+names)))
		for _, some := range subsets(names + 1) {
			for _, rest := range subsets(names + 1) {
				lists := map[string][]string{}
				for _, voter := range longer {
					switch {
					case slices.Contains(some, voter):
						lists[voter] = list
					case slices.Contains(rest, voter):
						lists[voter] = longer
					default:
						lists[voter] = other
					}
				}
				if len(list) > 0 && isHeldByQuorum(lists, list) && isHeldByQuorum(lists, longer) {
					t.Fatalf("%v and %v both have a majority: %v", list, longer, lists)
				}
			}
		}
	}
}

// From each list to each other one, whoever is alive, a change takes steps of one name, and never leaves the living without a
// majority. If it cannot reach the goal, it does not begin.
func TestAChangeGoesInStepsThatHaveAMajority(t *testing.T) {
	changes, steps := 0, 0
	for _, from := range subsets(5)[1:] {
		for _, goal := range subsets(5)[1:] {
			for _, alive := range subsets(5) {
				has := func(list []string) bool {
					return 2*count(list, func(name string) bool { return slices.Contains(alive, name) }) > len(list)
				}
				lists := map[string][]string{}
				var now []string
				give := func(list []string) {
					now = list
					for _, name := range alive {
						lists[name] = list
					}
					lists["someone else"] = list
				}
				give(from)
				for changes++; ; steps++ {
					next, err := nextVoters(lists, goal)
					if possible := has(from) && has(goal) || slices.Equal(from, goal); (err == nil) != possible {
						t.Fatalf("%v to %v, alive %v: %v at %v", from, goal, alive, err, now)
					}
					if next == nil {
						break
					}
					if differ := len(subtract(now, next)) + len(subtract(next, now)); differ != 1 || !has(next) {
						t.Fatalf("%v to %v, alive %v: from %v to %v", from, goal, alive, now, next)
					}
					give(next)
				}
			}
		}
	}
	t.Logf("%d changes in %d steps", changes, steps)
}

func subtract(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return slices.Contains(b, name) })
}

// What an interrupted change has left is finished or taken back by the next one.
func TestAnInterruptedChangeGoesOn(t *testing.T) {
	abc, abcd, abce := []string{"a", "b", "c"}, []string{"a", "b", "c", "d"}, []string{"a", "b", "c", "e"}
	for name, test := range map[string]struct {
		lists map[string][]string
		goal  []string
		want  []string
	}{
		"most have the old list": {map[string][]string{"a": abc, "b": abc, "c": abcd, "d": abcd}, abcd, abcd},
		"most have the new list": {map[string][]string{"a": abc, "b": abcd, "c": abcd, "d": abcd}, abc, abc},
		"one has missed it":      {map[string][]string{"a": abc, "b": abcd, "c": abcd, "d": abcd}, abcd, abcd},
		"neither has a majority, and all are there": {
			map[string][]string{"a": {"a", "b"}, "b": {"a", "b", "c"}, "c": {"a", "b", "c"}, "d": nil, "e": nil}, abce, abce,
		},
		"neither has one, and a voter is missing":    {map[string][]string{"a": abcd, "b": abce, "c": {"c", "d", "e"}, "d": abcd}, abc, nil},
		"two lists have one, and all are there":      {map[string][]string{"a": {"a"}, "b": {"b"}}, abc[:2], abc[:2]},
		"two lists have one, and a voter is missing": {map[string][]string{"a": {"a"}, "b": {"b", "c", "d"}, "c": {"b", "c", "d"}}, abc, nil},
		"nobody has voters":                          {map[string][]string{"a": nil, "b": nil}, abc[:2], nil},
	} {
		if got, err := nextVoters(test.lists, test.goal); !slices.Equal(got, test.want) || (err == nil) != (test.want != nil) {
			t.Errorf("%s: next is %v, %v", name, got, err)
		}
	}
}
