package lease

import (
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// What follows is not wanted, but it is so, and the documentation says it.

func silent() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// A pod is deleted by force on a host that is cut off, and starts anew elsewhere. Now two processes vote under one name.
func TestTwoProcessesWithOneVotersNameBreakIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		start := working(j, nil)
		c := nektontest.NewCluster(t, start, "a", "b", "c")
		wait(t, j, true)
		time.Sleep(time.Minute)
		c.Split([]string{"a", "b"}, []string{"c", "elsewhere"})
		b, err := start(nekton.Config{
			Name: "b", Join: []string{"c"}, Voters: []string{"a", "b", "c"}, Network: c.Host("elsewhere"), Logger: silent(),
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if j.law() == nil {
			t.Error("there was one holder at a time: the documentation may promise more")
		}
		if !c.Running()["a"].InMajority() || !b.InMajority() {
			t.Error("one side is not in the majority: the documentation may promise more")
		}
		c.Split()
		time.Sleep(time.Minute)
		_ = b.Close()
	})
}

// The voters a, b, c become d, b, c in the configuration, while the network is cut.
func TestAVoterThatIsReplacedDuringACutBreaksIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		start := working(j, nil)
		c := nektontest.NewCluster(t, start, "a", "b", "c")
		wait(t, j, true)
		time.Sleep(time.Minute)
		c.Split([]string{"a", "c"}, []string{"b", "d"})
		c.Crash("b")
		var others []*worker
		for _, name := range []string{"b", "d"} {
			w, err := start(nekton.Config{
				Name: name, Join: []string{"b", "d"}, Voters: []string{"b", "c", "d"}, Network: c.Host(name), Logger: silent(),
			})
			if err != nil {
				t.Fatal(err)
			}
			others = append(others, w)
		}
		time.Sleep(time.Minute)
		if j.law() == nil {
			t.Error("there was one holder at a time: the documentation may promise more")
		}
		for _, w := range others {
			_ = w.Close()
		}
	})
}

// All voters have restarted, and one whose clock was an hour ahead is gone.
func TestNumbersMayShrinkIfClocksDifferByMoreThanATerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &job{}
		machines := map[string]machine{"a": {clock: clock{ahead: aheadBy(time.Hour)}}}
		c := nektontest.NewCluster(t, working(j, machines), "a", "b", "c")
		wait(t, j, true)
		c.Running()[j.now()].stop() // it still votes
		c.Crash("c")                // so that the next holder needs a
		time.Sleep(time.Minute)
		for name := range c.Running() {
			c.Crash(name)
		}
		wait(t, j, false)
		c.Start("b")
		c.Start("c")
		wait(t, j, true)
		if j.law() == nil {
			t.Error("the number has grown: the documentation may promise more")
		}
	})
}
