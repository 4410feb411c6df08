package sim

import (
	"context"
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
	if seed, err := Search(from, count, func(seed uint64) error { return Random(seed).Run(context.Background()) }); err != nil {
		t.Errorf("go run ./cmd/nekton sim -seed %d: %v", seed, err)
	}
}

func TestInvariantsHoldOnMemberlistsWire(t *testing.T) {
	from, count := seeds(t)
	wire := "set Memberlist on"
	if seed, err := Search(from, 1+count/10, func(seed uint64) error { return Random(seed, wire).Run(context.Background()) }); err != nil {
		t.Errorf("go run ./cmd/nekton sim -set Memberlist=on -seed %d: %v", seed, err)
	}
}

func TestInvariantsHoldInMinimizedRuns(t *testing.T) {
	for name, lines := range map[string][]string{
		"a search after an isolation ends before the cluster is at rest": {
			"set ProbeTimeout 900ms", "start d0/n0..d0/n2,d0/n4,d1/n5", "wait 1.1s",
			"reject d0/n0,d0/n2 for 9s", "poweroff d0/n4", "wait 7.2s", "calm",
		},
		"a search for a forged instance ends in time although it waits for a shared round": {
			"set ProbeTimeout 900ms", "start n0,n1,n4..n6",
			"attack n6 with strangers for 600ms", "attack n6,n0,n5 with lies for 1s", "wait 1s", "calm",
		},
		"a search for a forged instance ends in time although a crowd interrupts it": {
			"seed 19", "set ProbeTimeout 900ms", "start n0..n4",
			"attack n3 with strangers for 600ms", "attack n3,n0,n2 with lies for 1s", "wait 1s", "calm",
		},
		"an unlisted duplicate does not take a proxy's restart for a crash": {
			"start n0,n1", "twin n1", "wait 300ms", "proxy n0 restarts for 300ms", "wait 600ms",
		},
		"a replaced process does not take a proxy's restart for a crash": {
			"start n0,n1", "wait 3s", "twin n1", "wait 330ms", "proxy n0 restarts for 300ms", "wait 600ms",
		},
		"a node that cannot receive does not suspend the anti-entropy of its peers": {
			"seed 194451001", "set ProbeTimeout 900ms", "start n0..n4", "voters all", "wait 3s",
			"proxy n3 restarts for 20s", "wait 2.996s", "cut n0 to n2 for 600ms", "wait 2.3s",
			"twin n1", "wait 1.666s", "restart n0,n4,n1", "wait 11s",
		},
	} {
		var script Script
		for _, line := range lines {
			action, err := Parse(line)
			if err != nil {
				t.Fatal(err)
			}
			script = append(script, action)
		}
		if err := script.Run(context.Background()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
