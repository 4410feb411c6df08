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
