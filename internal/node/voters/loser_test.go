package voters

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// withLists returns a cluster of a, b, … that have fetched each other's lists. A list is written as "abc"; "-" is a member that is down.
func withLists(t *testing.T, lists string) cluster {
	byName := map[string][]string{}
	for i, list := range strings.Fields(lists) {
		if list != "-" {
			byName[string(rune('a'+i))] = strings.Split(list, "")
		}
	}
	c := newCluster(byName)
	c.settle(t, 0)
	return c
}

func TestWhichSideOfAConflictStops(t *testing.T) {
	for _, test := range []struct{ name, lists, want string }{
		{"the shorter list", "abc abc abc d", "d"},
		{"with its non-voters", "abc abc abc d d", "de"},
		{"the old list of a rollout", "abc abc abcde abcde abcde", "ab"},
		{"all but the longest of three lists", "abc abc abc de de f", "def"},
		{"both, if they are equally long", "ab ab cd cd", "abcd"},
		{"all, if the two longest are", "ab ab cd cd e", "abcde"},
		{"the longer list, if it has no quorum", "abc - - d", "a"},
	} {
		var stopped []string
		for name, n := range withLists(t, test.lists) {
			n.CheckConflict(0, n.view)
			if conflict, _ := n.CheckConflict(settleTime, n.view); conflict {
				stopped = append(stopped, name)
			}
		}
		if slices.Sort(stopped); strings.Join(stopped, "") != test.want {
			t.Errorf("%s: %v stop, want %s", test.name, stopped, test.want)
		}
	}
}

// The loser d was first seen at time 0, and has last answered after a minute.
func TestWhenALoserThatReturnsStartsAnotherQuietPeriod(t *testing.T) {
	restart := func(a, d *testNode, now time.Duration) {
		m := a.view.Get("d")
		m.Stamp.Life.Boot++
		a.table.Apply(now, m.Claim, member.Own)
		a.learn(now, d)
	}
	for _, test := range []struct {
		name    string
		after   time.Duration
		returns func(a, d *testNode, now time.Duration)
		want    bool
	}{
		{"it has restarted, and is still in its own", 8 * time.Second, restart, false},
		{"it has restarted, and may have left its own", 9 * time.Second, restart, true},
		{"it was declared failed", time.Second, func(a, _ *testNode, _ time.Duration) { a.Gone("d") }, true},
		{"it has had another list", time.Second, func(a, d *testNode, now time.Duration) {
			d.Set(now, d.view, nil)
			d.Set(now, d.view, []string{"d"})
			a.learn(now, d)
		}, true},
		{"it has restarted, and our list had no quorum", time.Second, func(a, d *testNode, now time.Duration) {
			b := a.view.Get("b")
			a.Learn(now, &b, &Version{2, 1})
			a.CheckConflict(now, a.view)
			a.Learn(now, &b, &Version{3, a.version.Hash})
			restart(a, d, now)
		}, true},
	} {
		c := withLists(t, "abc abc - d")
		a, now := c["a"], time.Minute+test.after
		a.CheckConflict(0, a.view)
		a.learn(time.Minute, c["d"])
		test.returns(a, c["d"], now)
		a.CheckConflict(now, a.view)
		if stable := a.StableFor(now + noticeTime + settleTime); (stable == 0) != test.want {
			t.Errorf("%s: stable for %v", test.name, stable)
		}
	}
}

// A member withholds its list until it lists the caller.
func TestAListIsFetchedSoonAfterTwoMembersListEachOther(t *testing.T) {
	for _, listsAt := range []time.Duration{5 * time.Millisecond, 100 * time.Millisecond, time.Minute} {
		c := newCluster(map[string][]string{"a": {"a"}, "b": {"b"}})
		a, b := c["a"], c["b"]
		var now time.Duration
		var asked int
		for a.lists[b.version.Hash] == nil {
			calls, next := a.Continue(now, a.view, nil)
			if len(calls) == 0 {
				now = next
			}
			for _, call := range calls {
				asked++
				var answer []byte
				if now >= listsAt {
					answer = b.HandlePing(now, b.view, call.First.State)
				}
				a.HandleAck(now, a.view, call.First.Seq, answer)
			}
		}
		if now > min(2*listsAt, listsAt+retryDelay) || asked > 10+int(listsAt/retryDelay) {
			t.Errorf("b lists a after %v, and a has its list after %v and %d calls", listsAt, now, asked)
		}
	}
}
