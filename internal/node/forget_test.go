package node_test

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// A survivor is a node whose only peer, node-1, answers nothing.
type survivor struct {
	*node.Node
	now time.Duration
}

// dialsInAMinute lets a minute pass, and counts the push-pulls with node-1.
func (s *survivor) dialsInAMinute() (count int) {
	for end := s.now + time.Minute; s.now < end; s.now += 100 * time.Millisecond {
		s.Tick(s.now, s.now)
		var r swim.Ready
		s.Ready(s.now, &r, nil)
		for _, d := range r.Dials {
			if d.To == address(1) && d.First.Kind == swim.FrameOpen {
				count++
			}
		}
	}
	return count
}

func TestAForgottenProcessIsNotDialedAndCanReturn(t *testing.T) {
	s := survivor{Node: lateStarter(t)}
	life := claim(1).Stamp.Life
	if s.Forget("node-1", life) || s.Forget("a", lateLife) || s.Forget("unknown", member.Life{}) {
		t.Fatal("a member that has not failed is forgotten")
	}
	if s.dialsInAMinute() == 0 {
		t.Fatal("the failed member is not dialed")
	}
	if s.Forget("node-1", member.Life{Boot: 2}) {
		t.Fatal("another process with the name is forgotten")
	}
	if !s.Forget("node-1", life) || s.Forget("node-1", life) {
		t.Fatal("only the first call must report a change")
	}
	if dials := s.dialsInAMinute(); dials > 0 {
		t.Errorf("the forgotten member is dialed %d times", dials)
	}
	if state := s.Core().View().Get("node-1").State; state != member.Dead {
		t.Errorf("the protocol holds it as %v", state)
	}
	s.Join(s.now, []netip.AddrPort{address(1)})
	if s.dialsInAMinute() == 0 {
		t.Error("a seed is not dialed")
	}

	s.Join(s.now, nil)
	s.Frame(s.now, &swim.Dial{To: address(1)}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: claim(1)}})
	if !s.Lives("node-1") {
		t.Fatal("the process cannot return")
	}
	s.dialsInAMinute()
	if s.IsForgotten("node-1") || s.dialsInAMinute() == 0 {
		t.Error("its next failure is forgotten too")
	}
}

func TestAForgottenFailureIsNotPassedOn(t *testing.T) {
	n := lateStarter(t)
	isPassedOn := func() bool {
		answer, _ := n.Frame(0, nil, &swim.Frame{Kind: swim.FrameOpen, From: repair.Row{Claim: claim(2)}, State: askForAll})
		response, _ := entries.Find(answer.State, departuresEntry)
		return bytes.Contains(response, []byte("node-9"))
	}
	respond(n, 0, askForAll, appendDeparture(nil, member.Dead, "node-9", 1, 0))
	n.Forget("node-9", member.Life{Boot: 1})
	respond(n, 0, askForAll, appendDeparture(nil, member.Dead, "node-9", 1, 0))
	if isPassedOn() {
		t.Error("the forgotten failure is passed on")
	}
	respond(n, 0, askForAll, appendDeparture(nil, member.Dead, "node-9", 2, 0))
	if !isPassedOn() {
		t.Error("the failure of a later process is not passed on")
	}
}
