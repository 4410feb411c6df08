package main

import (
	"regexp"
	"testing"
)

// These rows have one case of each mechanism by which the drop-in could fall behind.
func TestTheDropInIsNoWorseThanMemberlist(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rows := regexp.MustCompile("alertmanager/frozen|dskit/(frozen|vanished|blocking|after-churn)|networkdb/(firewalled|updates)")
	if err := compare(t.Output(), scenarios(rows), 1); err != nil {
		t.Error(err)
	}
}

func TestACostExcusesOnlyItsRowAndFigure(t *testing.T) {
	memberlist := []outcome{{Bytes: 100}}
	accepted := []cost{{"/churn", traffic, 500}}
	for _, c := range []struct {
		row    string
		nekton outcome
		losses int
	}{
		{"serf/frozen", outcome{Bytes: 150}, 0},
		{"serf/frozen", outcome{Bytes: 400}, 1},
		{"serf/churn", outcome{Bytes: 400}, 0},
		{"serf/churn", outcome{Bytes: 600}, 1},
		{"serf/churn", outcome{Lost: 5, Median: 1, Slow: 1, FalseFailures: 1, Connections: 5}, 5},
	} {
		if got := judge(c.row, memberlist, []outcome{c.nekton}, accepted); len(got) != c.losses {
			t.Errorf("%s with %+v: got %q, want %d losses", c.row, c.nekton, got, c.losses)
		}
	}
}
