package member

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// With a fixed timeout, all members would send their final probe to a suspect at the same time. In a large cluster each is early by an
// amount of its own.
func TestFinalProbesAreSpreadInALargeCluster(t *testing.T) {
	for size, want := range map[int]int{100: 1, 300: 5} {
		t.Run(fmt.Sprint("size=", size), func(t *testing.T) {
			times := map[time.Duration]bool{}
			for _, self := range []string{"a", "b", "c", "d", "e"} {
				tab := New(Config{ProbeInterval: time.Second, ForgivenPause: 3 * time.Second, MaxMembers: size}, claim(self, Alive, 1))
				tab.Apply(0, claim("m", Alive, 2), Own)
				for i := range size - 2 {
					tab.Apply(0, claim(fmt.Sprint(i), Alive, 1), Own)
				}
				tab.Apply(time.Second, accusation(Suspect, "0"), Gossip)
				times[tab.Next()] = true
			}
			testkit.Expect(t, fmt.Sprint("distinct times at five members of ", size), len(times), want)
		})
	}
}
