package inspect

import (
	"context"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
	"github.com/nekton-go/nekton/report"
)

// acksAt returns the arrival times of a test's acks, if the pings that were sent before some time wait until then.
func acksAt(roundTrip, resumed time.Duration) (acks []time.Duration) {
	for i := range time.Duration(pingAttempts) {
		acks = append(acks, max(i*pingInterval, resumed)+roundTrip)
	}
	return acks
}

func TestTCPIsBlamedOnlyIfItHadTheTime(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		acks      []time.Duration
		connected bool
		want      report.Path
	}{
		"the process serves no connection":        {acksAt(ms, 0), true, report.NoStreams},
		"it does not, and is throttled":           {acksAt(ms, 100*ms), true, report.NoStreams},
		"it does not, and is far away":            {acksAt(450*ms, 0), true, report.NoStreams},
		"it waits to run":                         {acksAt(ms, 300*ms), true, pathlimits.Slow},
		"it waits to run, behind a firewall":      {acksAt(ms, 900*ms), false, report.NoStreams},
		"two round trips take longer than a test": {acksAt(650*ms, 0), true, report.Untried},
		"they do, and a firewall drops the dials": {acksAt(650*ms, 0), false, report.NoStreams},
	} {
		trial := trial{smallAcks: test.acks, largeAcks: test.acks, connected: test.connected, timedOut: true, err: context.DeadlineExceeded}
		if got := trial.judge(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
