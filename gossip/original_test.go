package gossip_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/types"
)

const suspect = types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM

// are checks the status that nodes show of themselves.
func (w *world) are(want types.NodeStatus, ids ...string) {
	w.Helper()
	for _, id := range ids {
		if got := w.nodes[id].GetSelfStatus(); got != want {
			w.Errorf("%s is %v, want %v", id, got, want)
		}
	}
}

func (w *world) stop(timeout time.Duration, ids ...string) {
	w.Helper()
	for _, id := range ids {
		if err := w.nodes[id].Stop(timeout); err != nil {
			w.Errorf("%s: %v", id, err)
		}
	}
}

// again starts nodes that were stopped, with node 5 as their seed.
func (w *world) again(ids ...string) {
	w.Helper()
	for _, id := range ids {
		if err := w.nodes[id].Start(w.seeds("5")); err != nil {
			w.Errorf("%s: %v", id, err)
		}
	}
}

// The tests of libopenstorage/gossip check these things, which are told here in our own words. The
// original tests of its package proto pass as well, with this package in place of theirs, except for
// the three that crash two of three failure domains. They expect that the other nodes are still
// suspect 62 s later, and here their status is final by then.
func TestWhatTheTestsOfTheOriginalWant(t *testing.T) {
	for name, f := range map[string]func(w *world){
		"who is listed and was never met is missing": func(w *world) {
			w.start("1")
			w.are(up, "1")
			w.list("1", "2")
			w.are(suspect, "1")
			if err := w.make("2").Start(w.seeds()); err != nil { // it has no seeds, and no other node looks for it
				w.Fatal(err)
			}
			w.list("1", "2")
			time.Sleep(65 * time.Second)
			w.are(out, "1", "2")
		},
		"who is told no seeds stays alone, and is the one to go": func(w *world) {
			for id, seeds := range map[string][]string{"1": {"1"}, "2": {"1"}, "3": nil} {
				if err := w.make(id).Start(w.seeds(seeds...)); err != nil && id != "2" { // 1 may come later
					w.Error(err)
				}
				w.list("1", "2", "3")
			}
			time.Sleep(10 * time.Second)
			w.are(up, "1", "2")
			w.are(out, "3")
			if got := w.nodes["3"].ExternalNodeLeave("1"); got != "3" {
				w.Errorf("%s is to go", got)
			}
		},
		"who leaves the missing out of the list is in quorum again": func(w *world) {
			w.start("1", "2", "3", "4")
			time.Sleep(10 * time.Second)
			w.stop(8*time.Second, "4", "3")
			w.are(suspect, "1", "2")
			w.list("1", "2")
			w.are(up, "1", "2")
		},
		"quorum ends a minute after it was lost, and comes back at once": func(w *world) {
			w.start("1", "2", "3", "4", "5")
			time.Sleep(10 * time.Second)
			w.stop(10*time.Second, "4", "3", "2", "1")
			w.are(suspect, "5")
			w.again("1")
			time.Sleep(2 * time.Second)
			w.are(suspect, "5")
			time.Sleep(time.Minute)
			w.are(out, "5")
			w.again("2")
			time.Sleep(4 * time.Second)
			w.are(up, "1", "2", "5")
		},
		"only those with a vote count": func(w *world) {
			w.guests = "123"
			w.start("1", "2", "3", "4")
			time.Sleep(8 * time.Second)
			w.are(up, "1", "2", "3", "4")
			w.stop(8*time.Second, "1", "2")
			w.are(up, "3", "4")
			w.stop(8*time.Second, "4")
			w.are(suspect, "3")
		},
		"a domain that comes back within its minute stays up": func(w *world) {
			domains(w, on)
			w.stop(0, "3", "4")
			time.Sleep(45 * time.Second)
			w.again("3", "4")
			time.Sleep(10 * time.Second)
			w.up("1", "2", "3", "4", "5")
			time.Sleep(time.Minute)
			w.up("1", "2", "3", "4", "5")
		},
		"most domains are lost, given up, and taken back": func(w *world) {
			domains(w, on)
			w.stop(0, "1", "2", "3", "4")
			time.Sleep(2 * time.Minute)
			w.are(out, "5")
			w.activate(types.ClusterDomainsActiveMap{"a": off, "b": off, "w": on})
			w.are(up, "5")
			w.again("1", "2", "3", "4")
			time.Sleep(10 * time.Second)
			w.are(out, "1", "2", "3", "4")
			w.activate(types.ClusterDomainsActiveMap{"a": off, "b": on, "w": on})
			w.are(out, "1", "2")
			w.are(up, "3", "4", "5")
			w.activate(types.ClusterDomainsActiveMap{"a": on, "b": on, "w": on})
			w.are(up, "1", "2", "3", "4", "5")
		},
	} {
		t.Run(name, func(t *testing.T) { play(t, f) })
	}
}

// Of six nodes, two live in each domain. Those of inactive domains are not in quorum, and do not count.
func TestTheMajorityOfTheActiveDomains(t *testing.T) {
	all := []string{"1", "2", "3", "4", "5", "6"}
	for _, c := range []struct {
		inactive, lost, guests, want string
	}{
		{"", "", "", "123456"},
		{"a", "", "", "3456"},
		{"ab", "", "", "56"},
		{"c", "1", "", "234"},
		{"c", "13", "", ""},
		{"a", "", "135", "3456"},
		{"a", "6", "135", ""},
	} {
		t.Run(fmt.Sprintf("inactive %q, lost %q, without a vote %q", c.inactive, c.lost, c.guests), func(t *testing.T) {
			play(t, func(w *world) {
				w.domains = map[string]string{"1": "a", "2": "a", "3": "b", "4": "b", "5": "c", "6": "c"}
				w.config.QuorumProviderType = types.QUORUM_PROVIDER_FAILURE_DOMAINS
				w.config.ActiveMap, w.guests = types.ClusterDomainsActiveMap{"a": on, "b": on, "c": on}, c.guests
				w.start(all...)
				time.Sleep(10 * time.Second)
				for _, lost := range c.lost {
					w.stop(0, string(lost))
				}
				for _, domain := range c.inactive {
					w.config.ActiveMap[string(domain)] = off
				}
				w.activate(w.config.ActiveMap)
				time.Sleep(2 * time.Minute)
				for _, id := range all {
					if !slices.Contains([]rune(c.lost), rune(id[0])) {
						w.are(map[bool]types.NodeStatus{true: up, false: out}[slices.Contains([]rune(c.want), rune(id[0]))], id)
					}
				}
			})
		})
	}
}
