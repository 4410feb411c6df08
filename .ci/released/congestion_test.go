package released

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/storm"
	"github.com/nekton-go/nekton/nektontest"
	released "released.invalid/nekton"
)

// Nodes of 0.16 save no packets in congestion, and need about 80 a second if they are alone.
func TestAHalfUpgradedClusterRecoversFromCongestion(t *testing.T) {
	library := storm.Nekton(today.Timing{}, nil)
	startCurrent := library.Start
	library.Start = func(s storm.Setup) (func(), error) {
		if s.Index%2 == 0 {
			return startCurrent(s)
		}
		return startReleased(s)
	}
	storm.Scenario{Library: library, Members: 30, Voters: 3, Capacity: 70}.Play(t, func(t *testing.T, c *storm.Cluster) {
		if r := c.Burst(10); !r.IsGood(len(c.Names)) {
			t.Errorf("%+v", r)
		}
	})
}

func startReleased(s storm.Setup) (stop func(), err error) {
	node, err := released.Start(released.Config{
		Name: s.Names[s.Index], Join: s.Seeds(), Voters: s.Names[:s.Voters], Network: s.Network, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	go func() {
		for e := range node.Events(context.Background()) {
			if e.Kind == released.Joined || e.Kind == released.Gone {
				s.Report(e.Member.Name, e.Kind == released.Gone)
			}
		}
	}()
	return node.Kill, nil
}

func TestAMixedClusterLivesThroughASlowNetwork(t *testing.T) {
	bothWays(t, func(c *cluster, first, second release) {
		c.faulty = true
		for i := range 6 {
			c.start([]release{first, second}[i%2], fmt.Sprint("n", i))
		}
		c.agree()
		heal := c.network.Delay(nektontest.Link{}, 900*time.Millisecond, time.Second)
		time.Sleep(time.Minute)
		c.agree()
		c.crash(c.nodes["n2"])
		c.agree()
		heal()
		c.agree()
	})
}
