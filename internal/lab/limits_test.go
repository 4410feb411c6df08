package lab

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

func TestARequestIsBounded(t *testing.T) {
	lines := []string{"start a,b,c", "wait 20h"}
	if _, err := new(Simulator).Answer(context.Background(), Request{Lines: lines, Until: math.MaxInt64}); !errors.Is(err, ErrTooLong) {
		t.Errorf("got %v, want ErrTooLong", err)
	}
	p := newPlayer()
	if err := p.playAtMost(context.Background(), lines, MaxUntil, 500); err != nil || len(p.moments) < 500 || len(p.moments) > 600 {
		t.Errorf("%d moments until %v, want about 500: %v", len(p.moments), p.cluster.Now(), err)
	}
}

// A second request continues, edits or replaces the scenario of the first. Neither panics, and both end at the requested time.
func FuzzRequests(f *testing.F) {
	f.Add("start a,b;wait 1s", "start a,b;wait 100ms;kill a", int16(100), int16(100), int16(300))
	f.Add("start a;expect agreed within 1s", ";# remark; ", int16(0), int16(-1), int16(20))
	f.Fuzz(func(t *testing.T, first, second string, until, from, later int16) {
		if len(first)+len(second) > 200 || strings.Contains(first+second, "..") || strings.Contains(first+second, "set ") {
			t.Skip("large clusters and short intervals are slow; FuzzLines in package sim parses them")
		}
		ms := func(n int16) time.Duration { return time.Duration(n%400) * time.Millisecond }
		var s Simulator
		for _, r := range []Request{{strings.Split(first, ";"), 0, ms(until)}, {strings.Split(second, ";"), ms(from), ms(later)}} {
			answer, err := s.Answer(context.Background(), r)
			if _, bad := json.Marshal(answer); err != nil || bad != nil || answer.Now != max(0, r.Until) {
				t.Fatalf("%+v: ended at %v: %v, %v", r, answer.Now, err, bad)
			}
		}
	})
}
