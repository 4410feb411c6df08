package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

func TestThePauseBetweenPathTestsDelaysOnlyStallsAndLosesNone(t *testing.T) {
	for kind, wantAtOnce := range map[symptomKind]bool{stalled: false, dialFailed: true, noAcks: true} {
		synctest.Test(t, func(t *testing.T) {
			var s symptoms
			for range 10 {
				s.backOff()
			}
			s.note(symptom{kind: kind}, member.Member{}, nil)
			if q, _ := s.next(); (q != nil) != wantAtOnce {
				t.Errorf("a new symptom of kind %d is tested at once: %t, want %t", kind, q != nil, wantAtOnce)
			}
			time.Sleep(maxTestPause)
			if q, _ := s.next(); q == nil {
				t.Errorf("a symptom of kind %d is not tested after the pause", kind)
			}
		})
	}
}
