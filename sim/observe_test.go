package sim

import (
	"slices"
	"testing"
	"time"
)

// An observer sees the traffic of a crash detection: lost pings and a refused connection.
func TestPassagesReportTraffic(t *testing.T) {
	c := New(LAN())
	var seen []Passage
	c.Passages(func(p Passage) { seen = append(seen, p) })
	has := func(what string, ok func(Passage) bool) {
		t.Helper()
		if !slices.ContainsFunc(seen, ok) {
			t.Errorf("%s is missing from %+v", what, seen)
		}
		seen = nil
	}
	for _, line := range []string{"start a,b,c", "expect agreed within 1s"} {
		if err := c.Do("%s", line); err != nil {
			t.Fatal(err)
		}
	}
	has("a push-pull", func(p Passage) bool { return p.What == "push-pull" && p.From == "b" && p.To == "a" && p.Stream })
	c.Run(10 * time.Second)
	has("an ack", func(p Passage) bool {
		return p.What == "ack" && !p.Lost && !p.Stream && p.Took >= 200*time.Microsecond && p.Took < 1200*time.Microsecond
	})
	for _, line := range []string{"kill b", "expect a,c hold b dead within 10s"} {
		if err := c.Do("%s", line); err != nil {
			t.Fatal(err)
		}
	}
	if slices.ContainsFunc(seen, func(p Passage) bool { return p.From == "b" }) {
		t.Errorf("b sends after its death: %+v", seen)
	}
	all := seen
	has("a ping that gets lost", func(p Passage) bool { return p.What == "ping" && p.To == "b" && p.Lost })
	seen = all
	has("a refused connection", func(p Passage) bool { return p.What == "connect" && p.To == "b" && p.Refused && p.Stream })
}

func TestConditionReportsTheProcessState(t *testing.T) {
	c := New(LAN())
	if _, ok := c.Condition("a"); ok {
		t.Error("a was never started")
	}
	for _, test := range []struct {
		line string
		want func(Condition) bool
	}{
		{"start a,b,c", func(s Condition) bool { return s.Runs && !s.Paused }},
		{"wait 3s", func(s Condition) bool { return s.Runs && s.Started == 0 }},
		{"pause b for 5s", func(s Condition) bool { return s.Paused }},
		{"wait 6s", func(s Condition) bool { return !s.Paused }},
		{"split b from others", func(s Condition) bool { return !s.Isolated }},
		{"wait 5s", func(s Condition) bool { return s.Isolated }},
		{"heal", func(s Condition) bool { return s.Runs }},
		{"expect agreed within 1m", func(s Condition) bool { return !s.Isolated }},
		{"leave b", func(s Condition) bool { return s.Leaving }},
		{"wait 1s", func(s Condition) bool { return !s.Runs && s.Ended == "leave" }},
		{"start b", func(s Condition) bool { return s.Runs && s.Started > 10*time.Second && s.Ended == "" }},
		{"poweroff b", func(s Condition) bool { return !s.Runs && s.Ended == "poweroff" }},
	} {
		if err := c.Do("%s", test.line); err != nil {
			t.Fatal(err)
		}
		if got, ok := c.Condition("b"); !ok || !test.want(got) {
			t.Errorf("after %q, b is %+v", test.line, got)
		}
	}
	if got := c.Names(); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got %q", got)
	}
}
