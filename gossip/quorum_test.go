package gossip_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

const (
	up   = types.NODE_STATUS_UP
	down = types.NODE_STATUS_DOWN
	out  = types.NODE_STATUS_NOT_IN_QUORUM
	on   = types.CLUSTER_DOMAIN_STATE_ACTIVE
	off  = types.CLUSTER_DOMAIN_STATE_INACTIVE
)

func TestHalfOfAnEvenClusterIsNoMajority(t *testing.T) {
	for _, c := range []struct {
		size, lost int
		want       types.NodeStatus
	}{{2, 1, out}, {3, 1, up}, {3, 2, out}, {4, 1, up}, {4, 2, out}, {5, 2, up}, {5, 3, out}} {
		t.Run(fmt.Sprintf("%d of %d lost", c.lost, c.size), func(t *testing.T) {
			play(t, func(w *world) {
				ids := []string{"1", "2", "3", "4", "5"}[:c.size]
				w.start(ids...)
				time.Sleep(5 * time.Second)
				w.up(ids...)
				for _, id := range ids[c.size-c.lost:] {
					_ = w.nodes[id].Stop(0)
				}
				time.Sleep(41 * time.Second)
				if got := w.nodes["1"].GetSelfStatus(); (got == up) != (c.want == up) {
					t.Errorf("41 s later the others are %v", got)
				}
				time.Sleep(time.Minute)
				if got := w.nodes["1"].GetSelfStatus(); got != c.want {
					t.Errorf("in the end the others are %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestMembersAreCountedAlsoBeforeStart(t *testing.T) {
	play(t, func(w *world) {
		w.make("1")
		w.list("1", "2", "3", "4", "5")
		if err := w.nodes["1"].Start(w.seeds()); err != nil {
			t.Fatal(err)
		}
		if got := w.nodes["1"].GetSelfStatus(); got != out {
			t.Errorf("alone among five the node is %v", got)
		}
	})
}

func TestAWrittenStatusIsCorrected(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		time.Sleep(4500 * time.Millisecond) // not when the node looks at statuses
		g := w.nodes["1"]
		for _, write := range []func(){
			func() { _ = g.UpdateNodeStatus("2", down) },
			func() { g.AddNode("2", types.NODE_STATUS_SUSPECT_DOWN, true, "") },
		} {
			write()
			if info, _ := g.GetLocalNodeInfo("2"); info.Status == up {
				t.Error("the status was not written")
			}
			time.Sleep(5 * time.Second)
			w.up("1", "2")
		}
		g.UpdateSelfStatus(out)
		if got := g.GetSelfStatus(); got != out {
			t.Errorf("the own status that was written is %v", got)
		}
		time.Sleep(5 * time.Second)
		w.up("1", "2")
	})
}

func TestAMemberThatIsListedLateHasItsGeneration(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		time.Sleep(5 * time.Second)
		w.list("1")
		w.list("1", "2")
		if info, err := w.nodes["1"].GetLocalNodeInfo("2"); err != nil || info.GenNumber != 1 {
			t.Errorf("it has %d: %v", info.GenNumber, err)
		}
	})
}

// domains is a world with nodes 1 and 2 in domain a, 3 and 4 in b, and 5 in w.
func domains(w *world, b types.ClusterDomainState) {
	w.domains = map[string]string{"1": "a", "2": "a", "3": "b", "4": "b", "5": "w"}
	w.config.QuorumProviderType = types.QUORUM_PROVIDER_FAILURE_DOMAINS
	w.config.ActiveMap = types.ClusterDomainsActiveMap{"a": on, "b": b, "w": on}
	w.start("1", "2", "3", "4", "5")
	time.Sleep(5 * time.Second)
}

func (w *world) activate(active types.ClusterDomainsActiveMap) {
	w.Helper()
	w.config.ActiveMap = active
	for id, g := range w.nodes {
		if err := g.UpdateClusterDomainsActiveMap(active); err != nil && !errors.Is(err, net.ErrClosed) { // it was stopped
			w.Errorf("%s: %v", id, err)
		}
	}
	time.Sleep(5 * time.Second)
}

// tell gives an active map to some nodes only.
func (w *world) tell(active types.ClusterDomainsActiveMap, ids ...string) {
	w.Helper()
	for _, id := range ids {
		if err := w.nodes[id].UpdateClusterDomainsActiveMap(active); err != nil {
			w.Fatalf("%s: %v", id, err)
		}
	}
}

func TestALostPeerIsDownIfItsDomainCanBeReached(t *testing.T) {
	play(t, func(w *world) {
		domains(w, on)
		_ = w.nodes["4"].Stop(0)
		time.Sleep(45 * time.Second)
		for _, id := range []string{"1", "2", "3", "5"} {
			w.shows(id, map[string]types.NodeStatus{"1": up, "2": up, "3": up, "4": down, "5": up})
		}
	})
}

func TestALostDomainIsSuspectForAMinute(t *testing.T) {
	play(t, func(w *world) {
		domains(w, on)
		_ = w.nodes["3"].Stop(0)
		_ = w.nodes["4"].Stop(0)
		time.Sleep(45 * time.Second)
		suspect := types.NODE_STATUS_SUSPECT_DOWN
		w.shows("1", map[string]types.NodeStatus{"1": up, "2": up, "3": suspect, "4": suspect, "5": up})
		time.Sleep(time.Minute)
		w.shows("1", map[string]types.NodeStatus{"1": up, "2": up, "3": down, "4": down, "5": up})
	})
}

func TestADomainIsDeactivatedAndBack(t *testing.T) {
	play(t, func(w *world) {
		domains(w, on)
		w.up("1", "2", "3", "4", "5")
		w.activate(types.ClusterDomainsActiveMap{"a": on, "w": on}) // b is not named any more
		time.Sleep(time.Minute)
		w.shows("3", map[string]types.NodeStatus{"1": up, "2": up, "3": out, "4": up, "5": up})
		w.shows("1", map[string]types.NodeStatus{"1": up, "2": up, "3": up, "4": up, "5": up})
		w.activate(types.ClusterDomainsActiveMap{"a": on, "b": on, "w": on})
		w.up("1", "2", "3", "4", "5")
	})
}

// docs/gossip.md tells this story.
func TestAnOperatorChoosesOneOfTwoPartitionedSites(t *testing.T) {
	play(t, func(w *world) {
		views := func(east1, west1 map[string]types.NodeStatus) { t.Helper(); w.shows("1", east1); w.shows("3", west1) }
		type view = map[string]types.NodeStatus
		const lost, doubt = types.NODE_STATUS_SUSPECT_DOWN, types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM
		both, east := types.ClusterDomainsActiveMap{"east": on, "west": on}, types.ClusterDomainsActiveMap{"east": on}
		w.domains = map[string]string{"1": "east", "2": "east", "3": "west", "4": "west"}
		w.config = types.GossipStartConfiguration{QuorumProviderType: types.QUORUM_PROVIDER_FAILURE_DOMAINS, ActiveMap: both}
		w.start("1", "2", "3", "4")
		time.Sleep(5 * time.Second)
		w.up("1", "2", "3", "4")

		mend := w.network.Cut(func(a, b netip.AddrPort) bool { return (a.Addr().As4()[3] <= 2) != (b.Addr().As4()[3] <= 2) })
		time.Sleep(time.Minute)
		views(view{"1": doubt, "2": up, "3": lost, "4": lost}, view{"1": lost, "2": lost, "3": doubt, "4": up})
		time.Sleep(3 * time.Minute)
		views(view{"1": out, "2": up, "3": lost, "4": lost}, view{"1": lost, "2": lost, "3": out, "4": up})

		w.tell(east, "1", "2")
		w.shows("1", view{"1": up, "2": up, "3": lost, "4": lost})
		time.Sleep(time.Minute)
		views(view{"1": up, "2": up, "3": down, "4": down}, view{"1": lost, "2": lost, "3": out, "4": up})

		w.tell(types.ClusterDomainsActiveMap{"west": on}, "3", "4") // the operator's mistake: split brain
		views(view{"1": up, "2": up, "3": down, "4": down}, view{"1": lost, "2": lost, "3": up, "4": up})
		w.tell(both, "3", "4")

		mend() // west has never been told that it is inactive
		time.Sleep(time.Minute)
		w.up("1", "2", "3", "4")
		w.tell(both, "1", "2")
		w.up("1", "2", "3", "4")
	})
}

// docs/gossip.md prescribes the order. The returning site is the larger one, and the link is still down.
func TestReactivationIsSafeIfTheActiveSiteIsToldFirst(t *testing.T) {
	east, west := []string{"1", "2"}, []string{"3", "4", "5"}
	for _, c := range []struct {
		first, second []string
		splitBrain    bool
	}{{east, west, false}, {west, east, true}} {
		t.Run(fmt.Sprint("first=", c.first), func(t *testing.T) {
			play(t, func(w *world) {
				w.domains = map[string]string{"1": "east", "2": "east", "3": "west", "4": "west", "5": "west"}
				w.config.QuorumProviderType = types.QUORUM_PROVIDER_FAILURE_DOMAINS
				w.config.ActiveMap = types.ClusterDomainsActiveMap{"east": on}
				w.start("1", "2", "3", "4", "5")
				mend := w.network.Cut(func(a, b netip.AddrPort) bool { return (a.Addr().As4()[3] <= 2) != (b.Addr().As4()[3] <= 2) })
				hasQuorum := func(id string) bool { return w.nodes[id].GetSelfStatus() == up }
				splitBrain := false
				for _, id := range slices.Concat(c.first, c.second) {
					w.tell(types.ClusterDomainsActiveMap{"east": on, "west": on}, id)
					time.Sleep(10 * time.Second)
					splitBrain = splitBrain || slices.ContainsFunc(east, hasQuorum) && slices.ContainsFunc(west, hasQuorum)
				}
				if splitBrain != c.splitBrain {
					t.Errorf("with %v first, both sites had quorum: %v", c.first, splitBrain)
				}
				mend()
				time.Sleep(2 * time.Minute)
				w.up("1", "2", "3", "4", "5")
			})
		})
	}
}

func TestANodeOfAnInactiveDomainJoinsWhenItIsActivated(t *testing.T) {
	for _, how := range []string{"by the active map", "by a move"} {
		t.Run(how, func(t *testing.T) {
			play(t, func(w *world) {
				domains(w, off)
				w.nodes["3"].UpdateSelf("from", "3")
				if got := w.nodes["3"].GetNodes(); len(got) != 0 {
					t.Errorf("a node that waits has the members %v", got)
				}
				if how == "by a move" {
					_ = w.nodes["4"].Stop(0)
					delete(w.nodes, "4")
					w.nodes["3"].UpdateSelfClusterDomain("a")
					time.Sleep(5 * time.Second)
					w.shows("1", map[string]types.NodeStatus{"1": up, "2": up, "3": up, "4": down, "5": up})
				} else {
					w.activate(types.ClusterDomainsActiveMap{"a": on, "b": on, "w": on})
					w.up("1", "2", "3", "4", "5")
				}
				w.reads("3")
			})
		})
	}
}

func TestMovingIntoAnInactiveDomainLosesQuorum(t *testing.T) {
	play(t, func(w *world) {
		domains(w, off)
		g := w.nodes["1"]
		if got := g.ExternalNodeLeave("9"); got != "9" {
			t.Errorf("in quorum the advice is %q", got)
		}
		g.UpdateSelfClusterDomain("b")
		if got := g.GetSelfStatus(); got != types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM || g.ExternalNodeLeave("9") != "1" {
			t.Errorf("right after the move the node is %v", got)
		}
		g.UpdateSelfClusterDomain("a")
		if got := g.GetSelfStatus(); got != up {
			t.Errorf("back in an active domain the node is %v", got)
		}
	})
}

// A number that is no provider does what it always did, and the log says what that is.
func TestAnUnknownProviderIsSaidInTheLog(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	play(t, func(w *world) {
		w.make("1")
		w.list("1")
		if err := w.nodes["1"].Start(types.GossipStartConfiguration{QuorumProviderType: 7,
			ActiveMap: types.ClusterDomainsActiveMap{"": off}}); err != nil {
			t.Fatal(err)
		}
		if got := w.nodes["1"].GetSelfStatus(); got == up {
			t.Errorf("in an inactive domain the node is %v", got)
		}
	})
	if !strings.Contains(log.String(), "provider=QuorumProvider(7)") {
		t.Errorf("the log is %q", &log)
	}
}

func TestAnActiveMapWithoutTheOwnDomainIsLogged(t *testing.T) {
	var log testkit.Log
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	only := func(domain string) types.ClusterDomainsActiveMap {
		return types.ClusterDomainsActiveMap{domain: types.CLUSTER_DOMAIN_STATE_ACTIVE}
	}
	play(t, func(w *world) {
		w.domains = map[string]string{"1": "east"}
		w.config = types.GossipStartConfiguration{QuorumProviderType: types.QUORUM_PROVIDER_FAILURE_DOMAINS, ActiveMap: only("East")}
		w.start("1")
		for _, domain := range []string{"east", "eats"} {
			if err := w.nodes["1"].UpdateClusterDomainsActiveMap(only(domain)); err != nil {
				w.Error(err)
			}
		}
	})
	for domain, want := range map[string]int{"East": 1, "east": 0, "eats": 1} {
		if got := log.Count("domain=east map=map[" + domain); got != want {
			t.Errorf("%d warnings for %q, want %d, in:\n%s", got, domain, want, &log)
		}
	}
}
