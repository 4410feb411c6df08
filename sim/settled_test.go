package sim

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A cost is how long an event took until all lists agreed, and the traffic until two seconds later.
type cost struct {
	took time.Duration
	Traffic
}

func costOf(t *testing.T, c *Cluster, command string) cost {
	t.Helper()
	before := c.Traffic
	if err := c.Do("%s", command); err != nil {
		t.Fatal(err)
	}
	c.Run(time.Millisecond)
	took, ok := c.Until(time.Minute, c.Agreed)
	if !ok {
		t.Fatalf("%s: %s", command, c.checkAgreement(nil))
	}
	c.Run(2 * time.Second)
	now := c.Traffic
	sent := Traffic{now.Packets - before.Packets, now.PacketBytes - before.PacketBytes, now.Streams - before.Streams, 0}
	c.Run(5 * time.Second)
	return cost{took, sent}
}

// Among 300 members, each event costs a settled cluster the same traffic as a started one, within a few percent.
//
// With NEKTON_LONG it compares 300 members.
func TestASettledClusterBehavesAsOneThatHasStarted(t *testing.T) {
	testkit.SkipIfShort(t)
	names := "n0..n139"
	if os.Getenv("NEKTON_LONG") != "" {
		names = "n0..n299"
	}
	started, settled := New(LAN()), New(LAN())
	costOf(t, started, "start "+names)
	costOf(t, settled, "settle "+names)
	isNear := func(a, b, slack int) bool { return max(a, b) <= min(a, b)*115/100+slack }
	for _, command := range []string{
		"wait 5s", "start joiner", "restart n1", "publish n2 color", "leave n3", "kill n4", "poweroff n5", "voters n6..n8", "wait 5s",
	} {
		want, got := costOf(t, started, command), costOf(t, settled, command)
		t.Logf("%-16s started %v, settled %v", command, want, got)
		isSame := isNear(got.Packets, want.Packets, 0) && isNear(got.PacketBytes, want.PacketBytes, 0) && isNear(got.Streams, want.Streams, 25)
		if !isSame || !isNear(int(got.took), int(want.took), int(20*time.Millisecond)) {
			t.Errorf("%s costs %+v in the settled cluster, and %+v in the other", command, got, want)
		}
	}
	for _, command := range []string{"expect all in majority", "expect all read n2 color", "expect no deaths"} {
		if err := settled.Do("%s", command); err != nil {
			t.Error(err)
		}
	}
}

// Every entry that the nodes share is changed by some of them, and not by others.
func TestInvariantsHoldInRandomRunsOfSettledClusters(t *testing.T) {
	from, count := seeds(t)
	seed, err := Search(from, 1+count/10, func(seed uint64) error {
		script := Random(seed)
		c := New(LAN())
		for _, a := range script {
			canSettle := len(c.processes) == 0 && !c.settings.Memberlist && c.settings.Values == 0 && len(c.voters.config) == 0
			if strings.HasPrefix(a.String(), "start ") && canSettle {
				a, _ = Parse("settle " + formatNames(a.Who))
			}
			if err := c.try(a); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Errorf("seed %d, with settle for its first start: %v", seed, err)
	}
}

func TestSettleSaysWhatItCannotDo(t *testing.T) {
	for story, want := range map[string]string{
		"start a\nsettle b,c":           "before any other start",
		"settle all":                    "want 1 to 16384 nodes",
		"settle n0..n16384":             "want 1 to 16384 nodes",
		"set Values 10\nsettle a,b":     "Values",
		"set Memberlist on\nsettle a,b": "Memberlist",
		"set ReceiveBuffer -1":          "must not be negative",
	} {
		if err := New(LAN()).Play(context.Background(), story, new(strings.Builder)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", story, err, want)
		}
	}
}

// Linux's default buffer holds 512 small packets, or 184 large ones.
func TestAFullReceiveBufferDropsPackets(t *testing.T) {
	for _, test := range []struct{ buffer, size, holds int }{{0, 100, 512}, {0, 1400, 184}, {8320, 100, 10}} {
		s := LAN()
		s.ReceiveBuffer = test.buffer
		c := New(s)
		if err := c.Play(context.Background(), "start a\npause a for 1s", new(strings.Builder)); err != nil {
			t.Fatal(err)
		}
		read := 0
		for range 1000 {
			c.latest("a").enqueue(make([]byte, test.size), func(time.Duration) { read++ })
			c.Run(100 * time.Microsecond)
		}
		c.Run(time.Second)
		if read != test.holds || c.overflows != 1000-test.holds {
			t.Errorf("%+v: %d packets were read, and %d dropped", test, read, c.overflows)
		}
	}
}
