package deployments

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A node of another cluster gets the address of the only seed, which Discover lists for another 20 s. It needs a second to find its own
// cluster. The regular turns catch it alone in about a third of the runs, and quick turns would do so in all.
func TestQuickTurnsMergeNoMoreClusters(t *testing.T) {
	testkit.SkipIfShort(t)
	merged := 0
	for i := range 60 {
		synctest.Test(t, func(t *testing.T) {
			var network nektontest.Network
			began := time.Now()
			start := func(name, host, seed string, from, until time.Duration) *nekton.Node {
				n, err := nekton.Start(nekton.Config{
					Name: name, Network: network.Host(host), Logger: slog.New(slog.DiscardHandler),
					Discover: func(context.Context) ([]string, error) {
						if age := time.Since(began); age < from || age > until {
							return nil, nil
						}
						return []string{seed}, nil
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(n.Kill)
				return n
			}
			closes := 5*time.Second + time.Duration(i)*470*time.Millisecond
			ours := func(name string) *nekton.Node { return start(name, name, "seed", 0, closes+20*time.Second) }
			seed, a := ours("seed"), ours("a")
			ours("b")
			start("x", "x", "x", 0, time.Hour)
			time.Sleep(closes)
			_ = seed.Close()
			time.Sleep(5 * time.Second)
			start("y", "seed", "x", time.Since(began)+900*time.Millisecond, time.Hour)
			time.Sleep(70 * time.Second)
			if _, ok := a.Member("x"); ok {
				merged++
			}
		})
	}
	t.Log(merged, "of 60 merged")
	if merged > 45 {
		t.Error("want at most 45")
	}
}

func TestTheRateOfDiscover(t *testing.T) {
	for _, test := range []struct {
		name         string
		hosts, seeds []string
		least, most  int64 // the calls of all nodes in the 20 s after s has departed
	}{
		{"a node becomes alone", []string{"s", "a"}, []string{"s"}, 19, 21},
		{"a seed becomes alone", []string{"s", "a"}, []string{"a"}, 19, 21},
		{"two nodes lose their seed", []string{"s", "a", "b"}, []string{"s"}, 15, 30},
		{"another seed is live", []string{"s", "a", "b"}, []string{"s", "a"}, 0, 0},
	} {
		for _, crashes := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, crashes=%v", test.name, crashes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var calls atomic.Int64
					c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
						c.Join, c.Voters = nil, nil
						c.Discover = func(context.Context) ([]string, error) {
							calls.Add(1)
							return test.seeds, nil
						}
						return nekton.Start(c)
					}, test.hosts...)
					time.Sleep(3 * time.Second)
					if crashes {
						c.Crash("s")
					} else {
						_ = c.Stop("s")
					}
					c.WaitAgreed()
					calls.Store(0)
					time.Sleep(20 * time.Second)
					if got := calls.Load(); got < test.least || got > test.most {
						t.Errorf("%d calls, want %d to %d", got, test.least, test.most)
					}
				})
			})
		}
	}
}
