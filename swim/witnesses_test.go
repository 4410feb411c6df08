package swim_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// A layout is a healthy cluster, and the badly connected members x0, x1 and so on that join it. They have no UDP, and cannot dial the
// last members, which they therefore omit. All other connections work.
type layout struct {
	size, omitted, bad int
	voters             string
}

func (l layout) String() string {
	return fmt.Sprintf("%d omit %d of %d, voters %s", l.bad, l.omitted, l.size, l.voters)
}

// last returns the names of the last healthy members.
func (l layout) last(count int) []string { return names(l.size-count, l.size-1) }

func (l layout) healthyGroup(t *testing.T, seed int, wire string) group {
	t.Helper()
	g := joinedGroup(t, l.size, seed, wire, "voters "+l.voters)
	g.wait(5*time.Second + phase(seed))
	g.do("expect all in majority")
	return g
}

func (l layout) addBadMembers(g group) {
	g.t.Helper()
	bad := fmt.Sprintf("x0..x%d", l.bad-1)
	g.do("block packets from "+bad, "block packets to "+bad)
	g.dof("block entry from %s to %s", bad, strings.Join(l.last(l.omitted), ","))
	g.dof("start %s through n0", bad)
}

// countQuorumChanges counts, by member, how often the members n0, n1 and so on have an event of a kind from now on.
func (g group) countQuorumChanges(kind sim.Kind) map[string]int {
	counts := map[string]int{}
	g.Watch(func(by string, e sim.Event) {
		if e.Kind == kind && strings.HasPrefix(by, "n") {
			counts[by]++
		}
	})
	return counts
}

func TestBadlyConnectedMembersCostHealthyOnesNoQuorum(t *testing.T) {
	t.Parallel()
	for _, wire := range wires {
		for _, l := range []layout{
			{6, 3, 1, "n0..n2"}, {6, 3, 3, "n0..n2"}, {5, 2, 2, "n0,n1,n4"}, {6, 2, 1, "n0..n3,x0"}, {8, 3, 3, "n0..n3,x0..x2"},
			{30, 8, 3, "n0..n29,x0..x2"}, {50, 47, 3, "n0..n2"},
		} {
			t.Run(fmt.Sprint(l, ", ", wire), func(t *testing.T) {
				if l.size > 8 {
					testkit.SkipIfShort(t)
				}
				for seed := range runs(1, 12) {
					g := l.healthyGroup(t, seed, wire)
					losses := g.countQuorumChanges(sim.MajorityLost)
					l.addBadMembers(g)
					g.wait(time.Duration(scale(20, 60)) * time.Second)
					g.dof("expect x0 hold n%d gone", l.size-1)
					testkit.Expect(t, fmt.Sprint("members that have lost quorum with seed ", seed), len(losses), 0)
				}
			})
		}
	}
}

func TestALossyMemberCostsHealthyOnesNoQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, wire := range wires {
		for _, voters := range []string{"n0..n2", "n0,n1,x0"} {
			t.Run(fmt.Sprint("voters ", voters, ", ", wire), func(t *testing.T) {
				g := layout{size: 6, voters: voters}.healthyGroup(t, 0, wire)
				g.do("start x0", "expect agreed within 10s")
				losses := g.countQuorumChanges(sim.MajorityLost)
				g.do("lose 70% from x0", "lose 70% to x0")
				g.wait(time.Duration(scale(15, 180)) * time.Minute)
				testkit.Expect(t, "losses of quorum", fmt.Sprint(losses), "map[]")
			})
		}
	}
}

// The voters have vouched for the omitted members. Then a firewall shuts those off, and later the bad member goes.
func TestAGroupThatTheVotersDropLaterLosesQuorum(t *testing.T) {
	t.Parallel()
	for _, wire := range wires {
		for _, l := range []layout{{6, 3, 1, "n0..n2"}, {8, 3, 1, "n0..n7"}, {8, 3, 1, "n0..n7,x0"}, {16, 7, 1, "n0..n15,x0"}} {
			t.Run(fmt.Sprint(l, ", ", wire), func(t *testing.T) {
				if l.size > 8 {
					testkit.SkipIfShort(t)
				}
				inside := strings.Join(l.last(l.omitted), ",")
				outside := strings.Join(names(0, l.size-l.omitted-1), ",")
				for seed := range runs(1, 12) {
					g := l.healthyGroup(t, seed, wire)
					l.addBadMembers(g)
					g.do("wait 15s", "expect "+inside+" in majority")
					g.dof("block entry from %s to %s", outside, inside)
					g.dof("expect %s hold %s gone within 2m", outside, inside)
					g.dof("expect %s out of majority within 1s", inside)

					returns := g.countQuorumChanges(sim.MajorityGained)
					g.do("wait 10s", "leave x0", "wait 15s")
					testkit.Expect(t, fmt.Sprint("returns of quorum with seed ", seed), fmt.Sprint(returns), "map[]")
					g.do("expect n0 in majority")
					g.do("heal", "expect "+inside+" in majority within 10s")
				}
			})
		}
	}
}

// omittedNode returns a node whose last peer has just confirmed that it omits the node, and the node's requests to the voters. All other
// peers are voters, and are in that list.
func omittedNode(t *testing.T, voters int) (*node, output) {
	excluder := fmt.Sprint("n", voters+1)
	n := newNode(t, voters+1, func(cfg *swim.Config) { cfg.IsVoter = func(name string) bool { return name != excluder } })
	n.firewalled = true
	n.showList(n.alive(excluder), n.PushPull(addrOf(excluder)), names(1, voters+1)...)
	recheck := n.run(time.Second)
	testkit.Expect(t, "requests before the omission is confirmed", len(recheck.Dials), 1)
	n.showList(n.alive(excluder), recheck.dial(swim.FrameOpen, excluder), names(1, voters+1)...)
	return n, n.take()
}

func TestAVotersOwnListCountsUntilItChangesOrIsStale(t *testing.T) {
	for name, revoke := range map[string]func(*node){
		"its next list omits the node": func(n *node) { n.showList(n.alive("n1"), n.PushPull(addrOf("n1")), "n1", "n2") },
		"it stops answering":           func(n *node) { n.run(time.Second) },
		"it only suspects the node": func(n *node) {
			dial := n.PushPull(addrOf("n1"))
			rows := append(n.rows("n1"), repair.Row{Claim: n.update("n0", member.Suspect, "n1")})
			n.Frame(n.now, &dial, &swim.Frame{Kind: swim.FrameAnswer, From: rows[0], Buckets: []uint8{0}, Rows: rows})
			n.run(time.Second)
		},
		"it answers in isolation": func(n *node) {
			dial := n.PushPull(addrOf("n1"))
			n.Frame(n.now, &dial, &swim.Frame{Kind: swim.FrameAnswer, From: repair.Row{Claim: n.alive("n1")}})
			n.run(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, requests := omittedNode(t, 1)
			n.showList(n.alive("n1"), requests.dial(swim.FrameOpen, "n1"), "n0", "n1", "n2")
			n.run(2 * time.Second)
			testkit.Expect(t, "the excluder lists the node", n.IsListedBy("n2"), false)
			testkit.Expect(t, "the voter lists the node", n.IsListedBy("n1"), true)
			testkit.Expect(t, "IsUnlisted", n.IsUnlisted(), false)

			revoke(n)
			testkit.Expect(t, "the voter lists the node in the end", n.IsListedBy("n1"), false)
			testkit.Expect(t, "IsUnlisted in the end", n.IsUnlisted(), true)
		})
	}
}

func TestAVoterHasTwoPeriodsForItsFirstAnswer(t *testing.T) {
	n, _ := omittedNode(t, 1)
	n.run(1999 * ms)
	testkit.Expect(t, "the voter lists the node within two periods", n.IsListedBy("n1"), true)
	n.run(ms)
	testkit.Expect(t, "the voter lists the node after that", n.IsListedBy("n1"), false)
}

func TestASilentVoterThatNoListSpeaksForCounts(t *testing.T) {
	n, _ := omittedNode(t, 2)
	n.showList(n.alive("n3"), n.PushPull(addrOf("n3")), "n2", "n3")
	n.run(3 * time.Second)
	testkit.Expect(t, "the voter outside the list lists the node", n.IsListedBy("n1"), true)
	testkit.Expect(t, "the voter in the list lists the node", n.IsListedBy("n2"), false)
}

func TestSevenVotersAreASampleOfTheOthers(t *testing.T) {
	for omitting, want := range map[int]int{0: 20, 3: 17, 4: 3, 7: 0} {
		n, requests := omittedNode(t, 20)
		testkit.Expect(t, "requests in a round", len(requests.Dials), 7)
		for i, dial := range requests.Dials {
			first := 0
			if i < omitting {
				first = 1
			}
			n.showList(n.alive(dial.Name), dial, names(first, 21)...)
		}
		listing := slices.DeleteFunc(names(1, 20), func(name string) bool { return !n.IsListedBy(name) })
		testkit.Expect(t, fmt.Sprint("voters that count if ", omitting, " of 7 omit the node"), len(listing), want)
	}
}

// Ten rounds pass between two turns of a voter. The other voters omit the node, so their answers do not speak for this one.
func TestAnAnswerCountsForThreePeriodsAmongManyVoters(t *testing.T) {
	n, requests := omittedNode(t, 70)
	voter := requests.Dials[0].Name
	n.showList(n.alive(voter), requests.Dials[0], names(0, 71)...)
	for _, dial := range requests.Dials[1:] {
		n.showList(n.alive(dial.Name), dial, names(1, 71)...)
	}
	n.run(2999 * ms)
	testkit.Expect(t, "the voter lists the node within three periods", n.IsListedBy(voter), true)
	n.run(ms)
	testkit.Expect(t, "the voter lists the node after that", n.IsListedBy(voter), false)
}

// The first voter that omits the node becomes the excluder, which is asked in each period besides seven others.
func TestAVoterThatOmitsTheNodeYieldsItsTurnForSixPeriods(t *testing.T) {
	for voters, want := range map[int]int{8: 1, 9: 6} {
		n, requests := omittedNode(t, voters)
		for _, dial := range requests.Dials[:2] {
			n.showList(n.alive(dial.Name), dial, names(1, voters+1)...)
		}
		omitter := requests.Dials[1].Name
		periods := 1
		for !slices.ContainsFunc(n.run(time.Second).Dials, func(d swim.Dial) bool { return d.Name == omitter }) && periods < 10 {
			periods++
		}
		testkit.Expect(t, fmt.Sprint("periods until the next request among ", voters, " voters"), periods, want)
	}
}

func TestAVoterThatOnlyAFurtherListSpeaksForCountsUntilItIsAsked(t *testing.T) {
	n := newNode(t, 20, withVoters(names(1, 20)...))
	n.firewalled = true
	n.showList(n.alive("n1"), n.PushPull(addrOf("n1")), names(1, 8)...)
	n.showList(n.alive("n1"), n.run(time.Second).dial(swim.FrameOpen, "n1"), names(1, 8)...)
	n.run(2 * time.Second)

	n.showList(n.alive("n2"), n.PushPull(addrOf("n2")), "n2", "n20")
	testkit.Expect(t, "the voter lists the node before it is asked", n.IsListedBy("n20"), true)
	n.run(4 * time.Second)
	testkit.Expect(t, "the voter lists the node when its answer is overdue", n.IsListedBy("n20"), false)
	n.showList(n.alive("n3"), n.PushPull(addrOf("n3")), "n3")
	testkit.Expect(t, "the voter lists the node after a list without that voter", n.IsListedBy("n20"), false)
}

// A node of the group gives up quorum when the first voters have dropped it. It regains quorum if the other voters then answer that they
// still list it, but not again with each round of requests.
func TestQuorumDoesNotFlapBehindAFirewall(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for seed := range scale(1, 12) {
		g := votingGroup(t, 31, seed)
		returns := g.countQuorumChanges(sim.MajorityGained)
		g.do("block entry from n0..n15 to n16..n30")
		g.wait(time.Duration(scale(25, 60)) * time.Second)
		for name, count := range returns {
			expectAtMost(t, fmt.Sprintf("returns of quorum at %s with seed %d", name, seed), count, 2)
		}
	}
}

func TestAConfigWithVotersEncodesAsJSON(t *testing.T) {
	if _, err := json.Marshal(swim.Config{IsVoter: func(string) bool { return true }}); err != nil {
		t.Error(err)
	}
}
