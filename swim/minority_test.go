package swim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func withVoters(voters ...string) option {
	return func(cfg *swim.Config) { cfg.IsVoter = func(name string) bool { return slices.Contains(voters, name) } }
}

// cutOffWith silences all peers but some companions.
func (n *node) cutOffWith(companions ...string) {
	n.silent = slices.DeleteFunc(names(1, n.View().Len()-1), func(name string) bool { return slices.Contains(companions, name) })
}

// Each peer is the companion once, so it ends the isolation in most runs, and prevents it as a relay in the others.
func TestANodeThatIsCutOffWithACompanionSoonSuspectsTheVoters(t *testing.T) {
	voters := names(1, 3)
	for _, companion := range names(4, 30) {
		n := newNode(t, 30, withVoters(voters...))
		n.run(10 * time.Second) // Every peer has been probed by now, so no probe has to allow for an unknown distance.
		n.cutOffWith(companion)
		n.runUntil("a probe fails", func() bool { return n.Health() > 0 })

		n.run(2 * time.Second)
		for _, voter := range voters {
			testkit.Expect(t, fmt.Sprintf("the state of %s, with the companion %s", voter, companion), n.View().Get(voter).State, member.Suspect)
		}
	}
}

// At some places of the schedule, two probes overlap. A voter that is a relay of one may be suspected later, which costs no time.
func TestOverlappingProbesDoNotDelayTheSuspicionOfMostVoters(t *testing.T) {
	testkit.SkipIfShort(t)
	voters := names(1, 3)
	for seconds := range time.Duration(30) {
		for _, companion := range names(4, 30) {
			n := newNode(t, 30, withVoters(voters...))
			n.run((10 + seconds) * time.Second)
			n.cutOffWith(companion)
			n.runUntil("a probe fails", func() bool { return n.Health() > 0 })

			n.run(2 * time.Second)
			alive := slices.DeleteFunc(slices.Clone(voters), func(name string) bool { return n.View().Get(name).State != member.Alive })
			if len(alive) > 1 {
				t.Errorf("the voters %v are alive at %v, with the companion %s", alive, n.now, companion)
			}
		}
	}
}

// The application keeps pinging the companion, so the node is never isolated, and gets many acks during each failing probe.
func TestManyAcksOfOneCompanionDoNotHideAPartition(t *testing.T) {
	voters := names(1, 3)
	n := newNode(t, 30, withVoters(voters...))
	n.run(10 * time.Second)
	n.cutOffWith("n30")
	for range 40 {
		n.Ping(n.now, probe.Peer{Name: "n30", Addr: addrOf("n30")})
		n.run(100 * ms)
	}
	for _, voter := range voters {
		n.expectState(voter, member.Suspect)
	}
}

func TestANewlyIsolatedNodeMissesNoCompanionAmong100Members(t *testing.T) {
	n := newNode(t, 99)
	testkit.Expect(t, "pinged members", len(strings.Split(n.isolate().receivers(probe.Ping), ", ")), 99)
}

func TestAtMost64VotersAreProbedAtOnce(t *testing.T) {
	n := newNode(t, 100, withVoters(names(1, 100)...))
	n.isolate()
	n.admit(n.alive("n1"))
	expectAtMost(t, "pings, with one to the target of the failed probe", len(n.take().packets(probe.Ping)), 64+1)
}

func TestANodeThatHearsFromMoreThanAFewMembersProbesThreeVoters(t *testing.T) {
	pings := func(peers, heard int) int {
		n := newNode(t, peers, withVoters(names(1, peers)...))
		n.isolate()
		n.run(ms)
		for _, name := range names(1, heard) {
			n.deliver(name, swim.Packet{})
		}
		n.take()
		n.admit(n.alive("n1"))
		return len(n.take().packets(probe.Ping))
	}
	for peers, few := range map[int]int{24: 3, 100: 8} {
		if got := pings(peers, few); got < peers/2 {
			t.Errorf("a node that has heard from %d of %d members pings only %d", few, peers, got)
		}
		expectAtMost(t, "pings, with one to the target of the failed probe", pings(peers, few+1), 3+1)
	}
}

func TestAFailedHostLeadsToNoProbeOfTheVoters(t *testing.T) {
	for _, losesNacks := range []bool{false, true} {
		pings := func(options ...option) int {
			n := newNode(t, 30, options...)
			n.losesNacks = losesNacks
			return len(n.lose("n30", member.Dead).packets(probe.Ping))
		}
		testkit.Expect(t, fmt.Sprint("pings with voters, if nacks are lost: ", losesNacks), pings(withVoters(names(1, 30)...)), pings())
	}
}

func TestACompanionsPingGivesNoSuspectItsVoteBack(t *testing.T) {
	n := newNode(t, 9, withVoters("n1"), func(cfg *swim.Config) { cfg.ForgivenPause = time.Minute })
	n.firewalled = true
	n.cutOffWith("n9")
	n.runUntil("the node is unreachable", n.IsUnlisted)
	n.expectState("n1", member.Suspect)

	n.run(ms)
	n.ackTo("n9")
	testkit.Expect(t, "the companion lists the node", n.IsListedBy("n9"), true)
	testkit.Expect(t, "the suspect lists the node", n.IsListedBy("n1"), false)

	refutation := n.alive("n1")
	refutation.Stamp.Incarnation++
	n.admit(refutation)
	testkit.Expect(t, "the suspect lists the node after it has refuted", n.IsListedBy("n1"), true)
}
