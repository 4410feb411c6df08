package probe

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

func TestCandidatesAreProbedInRingOrder(t *testing.T) {
	view := views(1)[0]
	for _, size := range []int{1, 2, 500, maxQueued + 1} {
		p := newProber(0)
		for i := range size {
			p.Ask(0, member.Member{Claim: member.Claim{Name: fmt.Sprint("x", i), Addr: view.Self().Addr}}, Meet)
		}
		queued := len(p.admission.queue)
		if queued > maxQueued || queued < min(size, maxQueued/2) {
			t.Errorf("%d of %d candidates are queued", queued, size)
		}
		var distances []uint64
		for now := time.Duration(0); p.Meeting(); now += burstPeriod {
			for _, s := range slices.Clone(p.Meet(now, view).Sends) {
				distances = append(distances, member.Hash(s.To.Name)-view.Self().Place)
				p.Receive(now, s.To, Message{Kind: Ack, Seq: s.Msg.Seq}, view)
			}
		}
		if len(distances) != queued || !slices.IsSorted(distances) {
			t.Errorf("%d of %d candidates were probed; in order: %v", len(distances), queued, slices.IsSorted(distances))
		}
		if cap(p.admission.queue) > 0 {
			t.Errorf("the empty queue keeps room for %d candidates", cap(p.admission.queue))
		}
	}
}

// Candidates can be forged, so a suspect that refutes must not wait behind them.
func TestARefutingSuspectSkipsTheQueue(t *testing.T) {
	view, p := views(1)[0], newProber(0)
	for i := range 2 * maxProbing {
		p.Ask(0, member.Member{Claim: member.Claim{Name: fmt.Sprint("x", i), Addr: view.Self().Addr}}, Meet)
	}
	p.Meet(0, view)
	suspect := member.Member{Claim: member.Claim{Name: "b", Addr: view.Self().Addr}, Suspicion: member.Suspicion{Accusers: []string{"a"}}}
	if sends := p.Ask(0, suspect, Meet).Sends; len(sends) != 1 || sends[0].To.Name != "b" {
		t.Errorf("sent %v, want one ping to b", sends)
	}
}
