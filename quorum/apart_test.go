package quorum

import (
	"testing"

	"github.com/nekton-go/nekton/types"
)

// Votes of peers that do not list this node are for others. Its own vote stays.
func TestAPeerThatDoesNotListThisNodeGivesItNoVote(t *testing.T) {
	r := startRig(t, "", StartConfig{})
	r.cluster("", "a b c d e")
	r.alive("b", "c", "d", "e")
	apart := func(ids ...types.NodeId) {
		r.m.HandleApart(r.now, func(id types.NodeId) bool {
			for _, other := range ids {
				if id == other {
					return true
				}
			}
			return id == r.m.self // nobody is apart from itself
		})
	}
	apart("b", "c")
	r.wantStatus("a", up)
	if r.m.Votes("b") || !r.m.Votes("d") || !r.m.Votes("a") {
		t.Error("b votes, or d or a does not")
	}
	apart("b", "c", "d")
	r.wantStatus("a", suspect)
	r.pass(10 * second)
	r.wantStatus("a", out)
	apart("c", "d")
	r.wantStatus("a", up)
	r.wantStatus("c", up) // it is alive all the same

	r.m.Start(StartConfig{})
	r.alive("b", "c", "d")
	r.wantStatus("a", up) // nothing is known of this run
}

// A peer that is lost no longer lives, and so is not apart. It keeps its status until its siblings have answered.
func TestALostPeerGetsNoVoteBackWhileItsSiblingsAreAsked(t *testing.T) {
	r := inDomains(t, StartConfig{})
	r.m.HandleApart(r.now, func(id types.NodeId) bool { return id == "c" || id == "d" || id == "e" })
	r.wantStatus("a", suspect)
	r.left("c")
	r.m.HandleApart(r.now, func(id types.NodeId) bool { return id == "d" || id == "e" })
	r.wantStatus("c", up)
	r.wantStatus("a", suspect)

	r.alive("c")
	r.m.HandleApart(r.now, func(id types.NodeId) bool { return id == "d" || id == "e" })
	r.wantStatus("a", up)
}
