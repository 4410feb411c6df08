package quorum

import (
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/types"
)

// inDomains is the node "a" in east, with the peers b in east, c d e in west and f
// alone in south. All are members, all are alive, all domains are active.
func inDomains(t *testing.T, cfg StartConfig) *rig {
	cfg.Provider = types.QUORUM_PROVIDER_FAILURE_DOMAINS
	if cfg.ActiveMap == nil {
		cfg.ActiveMap = domains("east", "west", "south")
	}
	r := startRig(t, "east", cfg)
	r.cluster("east", "a b", "west", "c d e", "south", "f")
	r.alive("b", "c", "d", "e", "f")
	r.wantStatus("a", up)
	r.m.TakeChanges()
	return r
}

func TestAnAlivePeerBecomesUpAndRaisesNodeAliveOnce(t *testing.T) {
	r := startRig(t, "", StartConfig{})
	r.cluster("", "a b")
	r.alive("b")
	r.wantChanges(Change{ID: "b", From: down, To: up}, Change{ID: "a", From: out, To: up, Self: true})
	r.alive("b")
	r.wantChanges()
}

func TestAnAlivePeerBecomesUpWhateverItWas(t *testing.T) {
	for _, was := range []types.NodeStatus{invalid, down, neverGossiped, out, suspect, suspDown} {
		t.Run(fmt.Sprint("was=", was), func(t *testing.T) {
			r := startRig(t, "", StartConfig{})
			r.m.AddNode("b", was, true, "")
			r.alive("b")
			r.wantStatus("b", up)
		})
	}
}

func TestByDefaultAndNoopALostPeerIsDownAtOnce(t *testing.T) {
	for _, kind := range []types.QuorumProvider{types.QUORUM_PROVIDER_DEFAULT, types.QUORUM_PROVIDER_NOOP} {
		t.Run(fmt.Sprint("kind=", kind), func(t *testing.T) {
			r := startRig(t, "east", StartConfig{Provider: kind})
			r.cluster("east", "a", "west", "b c")
			r.alive("b", "c")
			r.left("b")
			r.wantStatus("b", down)
			r.wantAsked()
			r.left("b")
			r.wantStatus("b", down)
		})
	}
}

func TestUnknownPeersAndTheNodeItselfAreIgnored(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.alive("x", "a")
	r.left("x", "a")
	r.wantChanges()
	r.wantAsked()
	if _, known := r.m.Node("x"); known {
		t.Error("x became known")
	}
}

func TestTheSiblingsOfALostPeerAreAskedAndItKeepsItsStatusMeanwhile(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("d")
	r.wantAsked("c", "e")
	r.left("d") // failed, and then left
	r.wantAsked()
	r.wantStatus("d", up)
	r.wantNoDeadline()
	r.answer(false, "c", "c", "f") // one of them twice, and one that was not asked
	r.wantChanges()
	r.answer(true, "e")
	r.wantChanges(Change{ID: "d", From: up, To: down})
	r.wantNoDeadline()
}

func TestTheLastSilentSiblingMakesTheLostPeerSuspectDown(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("d")
	r.answer(false, "c", "e")
	r.answer(true, "e") // too late
	r.wantChanges(Change{ID: "d", From: up, To: suspDown})
	r.wantDeadlineIn(minute)
}

func TestAPeerWithoutSiblingsIsSuspectDownAtOnce(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("f")
	r.wantStatus("f", suspDown)
	r.wantAsked()
	r.wantDeadlineIn(minute)
}

func TestAPeerInAnInactiveDomainIsDownAtOnce(t *testing.T) {
	r := inDomains(t, StartConfig{ActiveMap: domains("east", "south")})
	r.left("d")
	r.wantStatus("d", down)
	r.wantAsked()
	r.wantNoDeadline()
}

func TestAPeerInTheOwnDomainIsDownAtOnceForTheNodeItselfIsASibling(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("b")
	r.wantStatus("b", down)
	r.wantAsked()
}

func TestADeactivationAppliesToAPeerAtItsNextLoss(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("d")
	r.m.UpdateActiveMap(r.now, domains("east", "south"))
	r.wantStatus("d", up)
	r.left("d")
	r.answer(false, "c", "e")
	r.wantStatus("d", down)
}

func TestASiblingsAnswerIsIgnoredOnceTheLostPeerIsAlive(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("d")
	r.alive("d")
	r.answer(true, "c")
	r.pass(minute)
	r.wantChanges()
}

func TestARemovedPeerLeavesNothingBehind(t *testing.T) {
	for name, remove := range map[string]func(r *rig){
		"RemoveNode":    func(r *rig) { _, _ = r.m.RemoveNode("d"), r.m.RemoveNode("f") },
		"UpdateCluster": func(r *rig) { r.cluster("east", "a b", "west", "c e") },
	} {
		t.Run(name, func(t *testing.T) {
			r := inDomains(t, StartConfig{})
			r.left("d", "f")
			remove(r)
			r.wantNoDeadline()
			r.answer(false, "c", "e")
			r.cluster("east", "a b", "west", "c d e", "south", "f")
			r.pass(10 * minute)
			r.wantStatus("d", down)
			r.wantStatus("f", down)
		})
	}
}

func TestSeedsNamedAtStartAreAskedButAreNotKnown(t *testing.T) {
	r := inDomains(t, StartConfig{Domains: map[types.NodeId]string{"g": "west"}})
	r.left("d")
	r.wantAsked("c", "e") // UpdateCluster has named all nodes

	seeds := map[types.NodeId]string{"g": "south", "c": "south", "a": "south", "h": "west"}
	r.m.Start(StartConfig{
		Provider: types.QUORUM_PROVIDER_FAILURE_DOMAINS, ActiveMap: domains("east", "west", "south"), Domains: seeds,
	})
	clear(seeds) // it was copied
	r.alive("f", "d")
	r.left("f")
	r.wantAsked("g") // c and a are known to be elsewhere
	if _, known := r.m.Node("g"); known {
		t.Error("g became known")
	}
	r.m.AddNode("g", down, false, "west")
	r.left("d")
	r.wantAsked("c", "e", "g", "h")
	if err := r.m.RemoveNode("g"); err != nil {
		t.Fatal(err)
	}
	r.alive("f")
	r.left("f")
	r.wantStatus("f", suspDown) // g is nobody's sibling any more
}

func TestTheLossOfAWholeDomainIsSuspectDownAndCostsItsVotes(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("c", "d", "e") // 3 of 6
	r.wantAsked("c", "d", "e")
	r.answer(false, "c", "d")
	r.wantStatus("e", suspDown)
	r.wantStatus("a", up)
	r.answer(false, "e")
	r.wantStatus("d", suspDown)
	r.wantStatus("a", suspect)
	r.pass(10 * second)
	r.wantStatus("a", out)
	r.m.UpdateActiveMap(r.now, domains("east", "south")) // the domain is given up: three of three
	r.wantStatus("a", up)
	if got := r.m.tally(); got != (tally{Members: 3, Alive: 3, Needed: 2}) {
		t.Errorf("tally is %+v", got)
	}
}

func TestProbationEndsDownWhileTheNodeIsUpAndWithoutAnEvent(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("f")
	r.pass(minute - 1)
	r.wantStatus("f", suspDown)
	r.pass(1)
	r.wantStatus("f", down)
	r.wantChanges(Change{ID: "f", From: up, To: suspDown}, Change{ID: "f", From: suspDown, To: down})
	r.wantNoDeadline()
}

func TestProbationIsRenewedWhileTheNodeIsNotUp(t *testing.T) {
	r := inDomains(t, StartConfig{ActiveMap: domains("east", "west", "south")})
	r.left("f")
	r.pass(30 * second)
	r.m.UpdateActiveMap(r.now, domains("west", "south")) // the own domain is out
	r.wantStatus("a", suspect)
	r.pass(10 * second)
	r.wantStatus("a", out)
	r.pass(20 * second)
	r.wantStatus("f", suspDown)
	r.wantDeadlineIn(minute)
	r.m.UpdateActiveMap(r.now, domains("east", "west", "south"))
	r.wantStatus("a", up)
	r.pass(minute - 1)
	r.wantStatus("f", suspDown)
	r.pass(1)
	r.wantStatus("f", down)
}

func TestAPeerOnProbationIsNotPutOnItAgain(t *testing.T) {
	r := inDomains(t, StartConfig{Probation: 20 * second})
	r.left("f")
	r.pass(15 * second)
	r.left("f")
	r.wantDeadlineIn(5 * second)
	r.pass(5 * second)
	r.wantStatus("f", down)
	r.wantNoDeadline()
}

func TestProbationGoesByTheOwnStatusInTheTable(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("f")
	_ = r.m.SetStatus("a", out) // the machine itself stays UP, without an event
	r.pass(minute)
	r.wantStatus("f", suspDown)
	r.wantDeadlineIn(minute)
}

func TestAnAlivePeerEndsItsProbation(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("f")
	r.alive("f")
	r.wantStatus("f", up)
	r.wantNoDeadline()
	r.pass(10 * minute)
	r.wantStatus("f", up)
}

func TestAVerdictOfDownEndsProbationToo(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.left("f")
	r.m.AddNode("g", down, false, "south")
	r.left("f")
	r.wantStatus("f", suspDown)
	r.answer(true, "g")
	r.wantStatus("f", down)
	r.wantNoDeadline()
}

func TestAPeerThatIsOutOfQuorumItselfStillCounts(t *testing.T) {
	for status, want := range map[types.NodeStatus]int{
		invalid: 0, up: 1, down: 0, neverGossiped: 0, out: 1, suspect: 1, suspDown: 0, 99: 0,
	} {
		t.Run(fmt.Sprint("status=", status), func(t *testing.T) {
			r := startRig(t, "", StartConfig{})
			r.m.AddNode("b", status, true, "")
			if got := r.m.tally().Alive; got != want {
				t.Errorf("%v counts for %d, want %d", status, got, want)
			}
		})
	}
}
