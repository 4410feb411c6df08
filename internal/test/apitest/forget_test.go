package apitest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A countingDialer is a host that counts its connections to one address.
type countingDialer struct {
	nekton.Network
	to    *atomic.Value
	dials *atomic.Int64
}

func (h countingDialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if h.to.Load() == address {
		h.dials.Add(1)
	}
	return h.Network.Dial(ctx, network, address)
}

func allShowDown(nodes []*nekton.Node, count int) func() bool {
	return func() bool {
		return !slices.ContainsFunc(nodes, func(n *nekton.Node) bool { return n.Stats().Down != count || len(n.Gone()) != count })
	}
}

func (c *cluster) mustForget(at *nekton.Node, members ...*nekton.Node) {
	c.Helper()
	for _, m := range members {
		if err := at.Forget(m.Name()); err != nil {
			c.Fatal(err)
		}
	}
}

// await is until for conditions that take seconds.
func (c *cluster) await(limit time.Duration, what string, holds func() bool) {
	c.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			c.Fatalf("after %v, it does not hold that %s", limit, what)
		}
	}
}

func TestAForgottenMemberIsGoneEverywhere(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		var to atomic.Value
		var dials atomic.Int64
		counted := func(config *nekton.Config) { config.Network = countingDialer{config.Network, &to, &dials} }
		for range 6 {
			c.start(counted)
		}
		c.until(10*time.Second, "all know each other", func() bool { return c.all(6) })
		dead, rest := c.nodes[5], c.nodes[:5:5]
		self, _ := dead.Member(dead.Name())
		to.Store(self.Addr.String())
		_ = dead.Set("tag", 1)
		time.Sleep(2 * time.Second)
		dead.Kill()
		c.await(20*time.Second, "all show the failure", allShowDown(rest, 1))
		time.Sleep(10 * time.Second)

		c.mustForget(rest[2], dead, dead)
		c.await(time.Second, "all have forgotten it", allShowDown(rest, 0))
		if findings := c.diagnose(rest[0]); len(findings) > 0 {
			c.Errorf("doctor reports %+v", findings)
		}
		if got := strings.Count(c.log.String(), `msg="nekton: member forgotten" member=n5 by=`); got != len(rest) {
			c.Errorf("%d nodes have logged it", got)
		}

		rest = append(rest, c.start(counted))
		dials.Store(0)
		time.Sleep(2 * time.Minute) // in which its metadata expires
		if !allShowDown(rest, 0)() || dials.Load() > 0 {
			c.Errorf("it is listed again, or was dialed %d times", dials.Load())
		}

		successor := c.start(func(config *nekton.Config) { config.Name = dead.Name() })
		c.await(5*time.Second, "a new process with its name has joined", func() bool { return len(rest[0].Members()) == 7 })
		time.Sleep(2 * time.Second)
		successor.Kill()
		time.Sleep(20 * time.Second)
		if !allShowDown(rest, 1)() {
			c.Error("the failure of that process is forgotten too")
		}
	})
}

func TestMembersThatWereAwayForgetToo(t *testing.T) {
	for name, keepAway := range map[string]func(c *cluster) (end func()){
		"partitioned": func(c *cluster) func() { return c.Cut(nektontest.Link{To: "n3"}) },
		"frozen":      func(c *cluster) func() { c.Pause("n3"); return func() { c.Pause() } },
		"without UDP": func(c *cluster) func() { c.Cut(nektontest.Link{To: "n3", Only: nektontest.UDP}); return func() {} },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 10, nil, func(c *cluster) {
				rest, dead := c.nodes[:4], c.nodes[4:]
				time.Sleep(2 * time.Second)
				end := keepAway(c)
				for _, n := range dead {
					n.Kill()
				}
				time.Sleep(40 * time.Second)
				c.mustForget(rest[1], dead...)
				time.Sleep(10 * time.Second)
				end()
				c.await(25*time.Second, "all list the survivors, and have forgotten the others", func() bool {
					return len(rest[3].Members()) == len(rest) && allShowDown(rest, 0)()
				})
			})
		})
	}
}

func TestForgettingDuringAPartitionDoesNoDamage(t *testing.T) {
	virtual(t, 5, nil, func(c *cluster) {
		time.Sleep(2 * time.Second)
		near, far := c.nodes[:3], c.nodes[3:]
		c.Split([]string{"n3", "n4"})
		c.await(time.Minute, "each side shows the other as failed", func() bool { return allShowDown(near, 2)() && allShowDown(far, 3)() })
		c.mustForget(near[1], far...)
		c.mustForget(far[0], near[1:]...)
		time.Sleep(5 * time.Second)
		c.Split()
		c.await(30*time.Second, "all list each other again", func() bool { return c.all(5) })
		time.Sleep(30 * time.Second)
		for _, n := range c.nodes {
			if s := n.Stats(); n.CloseCause() != nil || s.Left > 0 || s.Alive != 5 {
				c.Errorf("%v is closed by %v, has seen %d leaves, and lists %d", n, n.CloseCause(), s.Left, s.Alive)
			}
		}
		far[1].Kill()
		time.Sleep(20 * time.Second)
		if !allShowDown(c.nodes[:4], 1)() {
			c.Error("a later failure of the same process is forgotten too")
		}
	})
}

func TestForgetRefusesWhatHasNotFailed(t *testing.T) {
	voters := []string{"n0", "n1", "n2"}
	virtual(t, 5, func(config *nekton.Config) { config.Voters = voters }, func(c *cluster) {
		at := c.nodes[0]
		mustRefuse := func(name, advice string) {
			if err := at.Forget(name); !errors.Is(err, nekton.ErrCannotForget) || !strings.Contains(fmt.Sprint(err), advice) {
				c.Errorf("%s: got %v, want the advice %q", name, err, advice)
			}
		}
		time.Sleep(2 * time.Second)
		mustRefuse("n0", "stop it first")
		mustRefuse("n3", "stop it first")
		mustRefuse("n9", "nekton members")
		c.Cut(nektontest.Link{To: "n3"})
		c.await(10*time.Second, "n3 is suspect", func() bool { m, _ := at.Member("n3"); return m.State == nekton.Suspect })
		mustRefuse("n3", "retry when")
		c.nodes[2].Kill()
		c.await(time.Minute, "both have failed", allShowDown(c.nodes[:2], 2))
		mustRefuse("n2", "ChangeVoters")
		if err := at.ChangeVoters(c.Context(), "n0", "n1", "n4"); err != nil {
			c.Fatal(err)
		}
		c.mustForget(at, c.nodes[2:4]...)
		c.await(time.Second, "both are forgotten", allShowDown(c.nodes[:2], 0))
		at.Kill()
		if err := at.Forget("n2"); !errors.Is(err, net.ErrClosed) {
			c.Errorf("a closed node returns %v", err)
		}
	})
}

// setKeys is one step of a key rotation.
func TestANodeKeepsItsOwnVoterThatAPeerForgets(t *testing.T) {
	withVoters := func(config *nekton.Config) {
		if config.Name == "n0" {
			config.Voters = []string{"n0", "n1", "n3"}
		}
	}
	virtual(t, 4, withVoters, func(c *cluster) {
		c.nodes[3].Kill()
		c.await(20*time.Second, "all show the failure", allShowDown(c.nodes[:3], 1))
		c.mustForget(c.nodes[1], c.nodes[3])
		time.Sleep(10 * time.Second)
		if !allShowDown(c.nodes[:1], 1)() || !allShowDown(c.nodes[1:3], 0)() {
			c.Errorf("the node with that voter has %v as gone, and another node has %v", c.nodes[0].Gone(), c.nodes[2].Gone())
		}
	})
}

// Most nodes start after the failures and learn of them from a peer, which makes the test cheaper.
func TestManyMembersAreForgottenWithin15Seconds(t *testing.T) {
	testkit.SkipIfShort(t)
	workers := 350
	if os.Getenv("NEKTON_LONG") != "" {
		workers = 1000
	}
	virtual(t, 2, nil, func(c *cluster) {
		rest := slices.Clone(c.nodes)
		for range workers {
			worker := c.start(nil)
			time.Sleep(time.Second)
			worker.Kill()
		}
		c.await(time.Minute, "the first nodes show the failures", allShowDown(rest, workers))
		for range 14 {
			rest = append(rest, c.start(nil))
		}
		time.Sleep(30 * time.Second)
		c.await(time.Minute, "all show the failures", allShowDown(rest, workers))

		c.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
		c.Drop(nektontest.Link{}, 0.02)
		c.LimitMTU(nektontest.Link{To: "n1"}, 576)
		c.mustForget(rest[0], c.nodes[2:2+workers]...)
		c.await(15*time.Second, "all have forgotten them", allShowDown(rest, 0))
	})
}

func (c *cluster) setKeys(nodes []*nekton.Node, keys ...[]byte) {
	c.Helper()
	for _, n := range nodes {
		if err := n.SetKeys(keys...); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

// These are the steps of docs/operations.md.
func TestARunningMemberCanBeExpelled(t *testing.T) {
	virtual(t, 4, nil, func(c *cluster) {
		rest, expelled := c.nodes[:3], c.nodes[3]
		key := []byte("a key of 16 byte")
		c.setKeys(rest, nil, key)
		c.setKeys(rest, key, nil)
		c.setKeys(rest, key)
		c.await(time.Minute, "it has failed", allShowDown(rest, 1))
		c.mustForget(rest[0], expelled)
		time.Sleep(2 * time.Minute)
		if !allShowDown(rest, 0)() || len(rest[1].Members()) != len(rest) {
			c.Error("it is back, or still reported")
		}
	})
}

// So are these.
func TestTwoClustersCanBeSeparatedWhileTheyRun(t *testing.T) {
	virtual(t, 6, func(config *nekton.Config) { config.Voters = []string{"n0", "n1", "n3"} }, func(c *cluster) {
		east, west := c.nodes[:3], c.nodes[3:]
		eastKey, westKey := []byte("the key of east."), []byte("the key of west.")
		c.setKeys(c.nodes, nil, eastKey, westKey)
		c.setKeys(east, eastKey, nil, westKey)
		c.setKeys(west, westKey, nil, eastKey)
		c.setKeys(east, eastKey)
		c.setKeys(west, westKey)
		c.await(time.Minute, "each side shows the other as failed", allShowDown(c.nodes, 3))
		for i := range east {
			east[i].SetVoters("n0", "n1", "n2")
			west[i].SetVoters("n3", "n4", "n5")
		}
		c.mustForget(east[0], west...)
		c.mustForget(west[0], east...)
		time.Sleep(2 * time.Minute)
		if !c.all(3) || !allShowDown(c.nodes, 0)() {
			c.Error("the sides are not apart, or still report each other")
		}
		for _, n := range c.nodes {
			if failed := n.Stats().Failed; failed != 3 || !n.InMajority() {
				c.Errorf("%v has seen %d failures, and its quorum is %v", n, failed, n.InMajority())
			}
		}
	})
}
