package nekton_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

func TestTheConceptsHaveTheDefaultTimes(t *testing.T) {
	rows := referenceRows(t, "concepts.md", "Default times")[2:] // without the head of the table
	for i, timing := range []nekton.Timing{{}, nekton.WAN()} {
		p := nekton.ProtocolOf(timing).(swim.Config)
		suspicion := member.Config{SuspicionMult: p.SuspicionMult, ProbeInterval: p.ProbeInterval}
		want := []time.Duration{
			p.ProbeInterval, p.ProbeTimeout, suspicion.SuspicionTimeout(10, 0, 0), suspicion.SuspicionTimeout(100, 0, 0),
			p.GossipInterval, p.PushPullInterval, durationConstant(t, "internal/node/core.go", "tombstoneTTL"), lease.MaxTerm,
			durationConstant(t, "shard/record.go", "probation"),
		}
		if len(rows) != len(want) {
			t.Fatalf("docs/concepts.md has %d times, want %d", len(rows), len(want))
		}

		for j, row := range rows {
			got, err := time.ParseDuration(strings.NewReplacer(" ", "", "min", "m").Replace(row[1+i]))
			if err != nil || got != want[j] {
				t.Errorf("docs/concepts.md has %q for %q, want %v", row[1+i], row[0], want[j])
			}
		}
	}
}

// durationConstant returns the value of an unexported constant that is a number of minutes or hours.
func durationConstant(t *testing.T, file, name string) time.Duration {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(`\b` + name + ` += (\d+) \* time\.([MH])(?:inute|our)`).FindStringSubmatch(string(source))
	if match == nil {
		t.Fatalf("%s has no constant %s", file, name)
	}
	value, err := time.ParseDuration(match[1] + strings.ToLower(match[2]))
	if err != nil {
		t.Fatal(err)
	}
	return value
}
