package quorum

import (
	"testing"

	"github.com/nekton-go/nekton/types"
)

// A failed peer waits for its siblings' answers, for the end of its probation, or until it is no longer known to be running. None of these
// may change its status once something else has settled it.
func TestASettledPeerHasNothingPending(t *testing.T) {
	waits := map[string]func(*rig){
		"siblings": func(r *rig) { r.left("c") },
		"probation": func(r *rig) {
			r.left("c")
			r.answer(false, "d")
		},
		"known to be running": func(r *rig) {
			r.m.HandlePeerRunning(r.now, "c", r.now+minute)
			r.left("c")
			r.answer(true, "d")
		},
	}
	endings := map[string]func(*rig){
		"Stop":    func(r *rig) { r.m.Stop() },
		"Start":   func(r *rig) { r.m.Start(StartConfig{}) },
		"removal": func(r *rig) { r.cluster("east", "a b") },
		"set to UP and found alive": func(r *rig) {
			r.m.AddNode("c", up, true, "west")
			r.alive("c")
		},
	}
	for wait, begin := range waits {
		for ending, end := range endings {
			t.Run(wait+", "+ending, func(t *testing.T) {
				r := twoSites(t, types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS)
				begin(r)
				end(r)
				r.m.TakeChanges()
				r.answer(false, "d")
				r.wantNoDeadline()
				r.wantChanges()
			})
		}
	}
}
