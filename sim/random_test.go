package sim

import (
	"fmt"
	"os"
	"testing"
)

// seeds returns the range of seeds to test. To test more, run NEKTON_SEEDS="1 100000" go test -run Random ./sim.
func seeds(t *testing.T) (from, count uint64) {
	from, count = 1, 300
	if testing.Short() {
		count = 10
	}
	if s := os.Getenv("NEKTON_SEEDS"); s != "" {
		if _, err := fmt.Sscan(s, &from, &count); err != nil {
			t.Fatal(err)
		}
	}
	return from, count
}

func TestInvariantsHoldInRandomRuns(t *testing.T) {
	from, count := seeds(t)
	if seed, err := Search(from, count, func(seed uint64) error { return Random(seed).Run() }); err != nil {
		t.Errorf("go run ./cmd/nekton sim -seed %d: %v", seed, err)
	}
}

func TestInvariantsHoldOnMemberlistsWire(t *testing.T) {
	from, count := seeds(t)
	wire := "set Memberlist on"
	if seed, err := Search(from, 1+count/10, func(seed uint64) error { return Random(seed, wire).Run() }); err != nil {
		t.Errorf("go run ./cmd/nekton sim -set Memberlist=on -seed %d: %v", seed, err)
	}
}

// Two nodes end an isolation with the worst health score, and search for a member that has failed meanwhile.
func TestASearchEndsBeforeTheClusterIsAtRest(t *testing.T) {
	var script Script
	for _, line := range []string{
		"set ProbeTimeout 900ms", "start d0/n0..d0/n2,d0/n4,d1/n5", "wait 1.1s",
		"reject d0/n0,d0/n2 for 9s", "poweroff d0/n4", "wait 7.2s", "calm",
	} {
		action, err := Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		script = append(script, action)
	}
	if err := script.Run(); err != nil {
		t.Error(err)
	}
}
