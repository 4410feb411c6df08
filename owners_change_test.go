//go:build go1.25

package nekton_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// While their lists differ, members may choose other owners. docs/sharding.md has the figures, which -v prints.
func TestOwnersDifferForSeconds(t *testing.T) {
	type cluster = *nektontest.Cluster[*nekton.Node]
	for _, change := range []struct {
		what    string
		make    func(cluster)
		members int // afterwards
		most    time.Duration
	}{
		{"a member joins", func(c cluster) { c.Start("m10") }, 11, 100 * time.Millisecond},
		{"a member leaves", func(c cluster) { c.Running()["m9"].Close() }, 9, 100 * time.Millisecond},
		{"a process crashes", func(c cluster) { c.Running()["m9"].Kill() }, 9, time.Second},
		{"a host loses power", func(c cluster) { c.Split([]string{"m9"}) }, 9, 8 * time.Second},
		{"a cut ends", func(c cluster) {
			c.Split([]string{"m7", "m8", "m9"})
			time.Sleep(time.Minute)
			c.Split()
		}, 10, 7 * time.Second},
		{"a host that stood still goes on", func(c cluster) {
			c.Pause("m9")
			time.Sleep(time.Minute)
			c.Pause()
		}, 10, 10 * time.Second},
	} {
		shortest, longest := time.Hour, time.Duration(0)
		for range 10 {
			synctest.Test(t, func(t *testing.T) {
				var names []string
				for i := range 10 {
					names = append(names, fmt.Sprint("m", i))
				}
				c := nektontest.NewCluster(t, nekton.Start, names...)
				c.WaitAgreed()
				time.Sleep(10*time.Second + rand.N(time.Second))
				began := time.Now()
				if change.make(c); change.members == 10 {
					began = time.Now()
				}
				agreed := func() bool {
					for name, n := range c.Running() {
						if len(n.Members()) != change.members && (name != "m9" || change.members > 9) {
							return false
						}
					}
					return true
				}
				for !agreed() {
					time.Sleep(time.Millisecond)
				}
				took := time.Since(began)
				shortest, longest = min(shortest, took), max(longest, took)
			})
		}
		t.Logf("%s: %v to %v", change.what, shortest, longest)
		if longest > change.most {
			t.Errorf("%s: it took %v until all members agreed, and %v is the most", change.what, longest, change.most)
		}
	}
}
