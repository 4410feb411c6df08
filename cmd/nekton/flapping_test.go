package main

import (
	"strings"
	"testing"

	"github.com/nekton-go/nekton/report"
)

func TestAFlappingMemberIsAWarning(t *testing.T) {
	a := report.Answer{Name: "a", Joined: true, Members: []report.Member{
		{Name: "a", State: report.Alive}, {Name: "b", State: report.Alive, Failures: 1}, {Name: "c", State: report.Alive, Failures: 8},
	}}
	cluster := &report.Cluster{Nodes: []report.Reply{{Answer: a}, {Answer: report.Answer{Name: "b"}}, {Answer: report.Answer{Name: "c"}}}}
	found := cluster.Findings(nil)
	var out strings.Builder
	printDiagnosis(&out, cluster, found)
	const want = "Warning: 3 of 3 members responded, but not all are stable.\n\nFlapping: c failed 8 times"
	if !strings.HasPrefix(out.String(), want) {
		t.Errorf("want %q in\n%s", want, &out)
	}
	if !newDiagnosis(cluster, found).Healthy {
		t.Errorf("%v would change the exit status", found)
	}

	out.Reset()
	const table = `NAME  ADDRESS             STATE  AGE  RTT  VERSION  METADATA  FAILURES
c     "invalid AddrPort"  alive                               8 in 30 min (flapping)
b     "invalid AddrPort"  alive                               1 in 30 min
a *   "invalid AddrPort"  alive
`
	if err := printMembers(&out, &a); err != nil || out.String() != table {
		t.Errorf("%v; got\n%swant\n%s", err, &out, table)
	}
}
