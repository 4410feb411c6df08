package sim_test

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// The workers mostly push-pull with each other, so some learn only after more than ten periods that the voters have dropped them.
func TestALargeGroupBehindAFirewallViolatesNoInvariant(t *testing.T) {
	testkit.SkipIfShort(t)
	c := sim.New(sim.LAN())
	err := c.Play(context.Background(), `voters a,b,c
		start a,b,c,n0..n15
		wait 15s
		block entry from a,b,c to n0..n15
		expect n0..n15 out of majority within 40s
		expect a,b,c in majority`, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
}

func TestInMajorityTurnsFalseLongBeforeTheLegacyStatus(t *testing.T) {
	c := sim.New(sim.LAN())
	report := c.Report()
	err := c.Play(context.Background(), `start a,b,c,d,e
		wait 1s
		expect all out of majority
		voters all
		wait 9s
		expect all in majority
		split a,b,c from d,e
		wait 3s
		expect all in majority
		expect d,e out of majority within 4s
		expect a,b,c in majority`, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	if report.Write(&table); !strings.Contains(table.String(), "quorum lost") {
		t.Errorf("the report has no row for the loss of quorum:\n%s", &table)
	}
	if err := c.Do("expect d,e out of quorum within 30s"); err == nil || !strings.Contains(err.Error(), "out of majority") {
		t.Errorf("before QuorumTimeout: got %v, want an error that names the line for InMajority", err)
	}
	if err := c.Do("expect d,e out of quorum within 40s"); err != nil {
		t.Error(err)
	}
}

func TestEveryFieldOfTimingCanBeSet(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[nekton.Timing]()) {
		value := map[reflect.Kind]any{reflect.Int64: 700 * time.Millisecond, reflect.Int: 3, reflect.Bool: true}[field.Type.Kind()]
		if err := sim.New(sim.LAN()).Do("set %s %v", field.Name, value); err != nil {
			t.Error(err)
		}
	}
	for setting, fast := range map[string]bool{"off": true, "on": false} {
		story := fmt.Sprintf("set NoIdleStreams %s\nstart a,b,c\nwait 10s\nkill c\nexpect a,b hold c dead within 200ms", setting)
		if err := sim.New(sim.LAN()).Play(context.Background(), story, io.Discard); (err == nil) != fast {
			t.Errorf("NoIdleStreams %s: got %v, want detection within 200 ms = %v", setting, err, fast)
		}
	}
}
