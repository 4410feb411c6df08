package quorum

import (
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/types"
)

// twoSites starts "a" in a cluster of two sites and a witness, with all peers alive.
func twoSites(t *testing.T, provider types.QuorumProvider) *rig {
	r := startRig(t, "east", StartConfig{Provider: provider, ActiveMap: domains("east", "west", "witness")})
	r.cluster("east", "a b", "west", "c d", "witness", "e")
	r.alive("b", "c", "d", "e")
	return r
}

func TestAPeerThatIsKnownToRunIsNotDown(t *testing.T) {
	r := twoSites(t, types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS)
	r.m.HandlePeerRunning(r.now, "b", r.now+minute)
	r.wantStatus("b", up)
	r.left("b")
	r.wantStatus("b", types.NODE_STATUS_SUSPECT_DOWN)
	r.wantDeadlineIn(minute)
	r.pass(minute)
	r.wantStatus("b", types.NODE_STATUS_DOWN)
	r.wantNoDeadline()

	r.m.HandlePeerRunning(r.now, "b", r.now+minute)
	r.wantStatus("b", types.NODE_STATUS_SUSPECT_DOWN)
	r.m.HandlePeerRunning(r.now, "b", 0)
	r.wantStatus("b", types.NODE_STATUS_DOWN)

	r.m.HandlePeerRunning(r.now, "b", r.now+minute)
	r.alive("b")
	r.pass(2 * minute)
	r.wantStatus("b", up)
}

func TestProbationLastsAsLongAsEitherRuleRequires(t *testing.T) {
	r := twoSites(t, types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS)
	r.left("c", "d")
	r.answer(false, "c", "d")
	r.m.HandlePeerRunning(r.now, "c", r.now+second)
	r.m.HandlePeerRunning(r.now, "d", r.now+2*minute)
	r.pass(minute - second)
	r.wantStatus("c", types.NODE_STATUS_SUSPECT_DOWN)
	r.pass(second)
	r.wantStatus("c", types.NODE_STATUS_DOWN)
	r.wantStatus("d", types.NODE_STATUS_SUSPECT_DOWN)
	r.pass(minute)
	r.wantStatus("d", types.NODE_STATUS_DOWN)
}

func TestAVoterThatHasDeactivatedADomainCountsOnlyForAMajorityWithoutIt(t *testing.T) {
	r := twoSites(t, types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS)
	r.m.HandlePeerMap(r.now, "e", []string{"east"})
	r.left("c")
	r.answer(true, "d")
	r.wantStatus("a", up) // d and e are two of three
	r.left("d")
	r.answer(false, "c")
	r.wantStatus("a", suspect)
	if r.m.Votes("e") {
		t.Error("e still votes")
	}
	r.m.HandlePeerMap(r.now, "e", nil)
	r.wantStatus("a", up)
}

func TestALaterRunIgnoresWhatPeersHaveSaid(t *testing.T) {
	r := twoSites(t, types.QUORUM_PROVIDER_FAILURE_DOMAINS)
	r.m.HandlePeerRunning(r.now, "b", r.now+minute)
	r.m.HandlePeerMap(r.now, "e", []string{"east"})
	r.m.Start(r.m.cfg)
	r.alive("b", "e")
	r.left("c", "d")
	r.answer(false, "c", "d")
	r.wantStatus("a", up)
	r.left("b")
	r.wantStatus("b", types.NODE_STATUS_DOWN)
}

func TestOnlyProvidersWithDomainsSpareARunningPeer(t *testing.T) {
	for provider, want := range map[types.QuorumProvider]types.NodeStatus{
		types.QUORUM_PROVIDER_DEFAULT:           types.NODE_STATUS_DOWN,
		types.QUORUM_PROVIDER_FAILURE_DOMAINS:   types.NODE_STATUS_SUSPECT_DOWN,
		types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS: types.NODE_STATUS_SUSPECT_DOWN,
	} {
		t.Run(fmt.Sprint("provider=", provider), func(t *testing.T) {
			r := twoSites(t, provider)
			r.m.HandlePeerRunning(r.now, "b", r.now+minute)
			r.left("b")
			r.wantStatus("b", want)
		})
	}
}
