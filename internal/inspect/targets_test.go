package inspect

import (
	"fmt"
	"slices"
	"testing"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
)

// The failed paths alone would fill the next test, and the node would then be blamed for them.
func TestOneTargetIsExpectedToPass(t *testing.T) {
	e := evidence{results: map[process]pathResult{}}
	add := func(name string, path report.Path) {
		m := member.Member{Claim: member.Claim{Name: name, State: member.Alive}}
		e.alive = append(e.alive, m)
		e.results[processOf(m)] = pathResult{path: path}
	}
	add("healthy", report.Good)
	for i := range pathlimits.MaxTargets {
		add(fmt.Sprint("blocked", i), report.NoPackets)
	}
	targets := e.pickTargets()
	hasHealthy := slices.ContainsFunc(targets, func(m member.Member) bool { return m.Name == "healthy" })
	if len(targets) != pathlimits.MaxTargets || !hasHealthy {
		t.Errorf("there are %d targets, and the healthy member is among them: %v", len(targets), hasHealthy)
	}
}
