package memberlist

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// allShow reports whether all nodes list a member with some metadata.
func allShow(nodes []*Memberlist, name, meta string) bool {
	for _, m := range nodes {
		if !slices.ContainsFunc(m.Members(), func(n *Node) bool { return n.Name == name && string(n.Meta) == meta }) {
			return false
		}
	}
	return true
}

// A slowCounter has a number as its metadata. Its goroutine is preempted before and after it reads that.
type slowCounter struct {
	*program
	count atomic.Int32
}

func (c *slowCounter) NodeMeta(int) []byte {
	time.Sleep(rand.N(10 * time.Millisecond))
	defer time.Sleep(rand.N(10 * time.Millisecond))
	return fmt.Appendf(nil, "%03d", c.count.Load())
}

func TestConcurrentUpdatesNeverPublishAnEarlierState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter := &slowCounter{program: newProgram("")}
		m := newLAN(t).start("a", 0, func(c *Config) { c.Delegate, c.Events = counter, counter })
		var calls sync.WaitGroup
		for range 200 {
			own := fmt.Sprintf("%03d", counter.count.Add(1))
			calls.Go(func() {
				err := m.UpdateNode(time.Second)
				if published := string(m.LocalNode().Meta); err != nil || published < own {
					t.Errorf("the call for %s returns %v while %s is published", own, err, published)
				}
			})
			time.Sleep(rand.N(5 * time.Millisecond))
		}
		calls.Wait()
		if updates := counter.heard[1:]; !slices.IsSorted(updates) {
			t.Errorf("the updates are %q", updates)
		}
	})
}

func TestProbesCarryAnUpdateIfThereAreNoGossipRounds(t *testing.T) {
	for _, turnOff := range []func(*Config){func(c *Config) { c.GossipInterval = 0 }, func(c *Config) { c.GossipNodes = 0 }} {
		synctest.Test(t, func(t *testing.T) {
			l, p := newLAN(t), newProgram("old")
			a := l.start("a", 0, func(c *Config) { turnOff(c); p.attach(c) })
			peers := []*Memberlist{l.start("b", 1, turnOff), l.start("c", 2, turnOff)}
			join(t, a, peers...)
			time.Sleep(time.Minute)
			p.setMeta("new")
			if err := a.UpdateNode(10 * time.Second); err != nil {
				t.Error(err)
			}
			eventually(t, "all peers have the update", func() bool { return allShow(peers, "a", "new") })
		})
	}
}

// Within one hour, both processes start with the same incarnation.
func TestAQuickRestartAnnouncesItsNewVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		a := l.start("a", 0, func(c *Config) { c.DelegateProtocolMax = 1 })
		for version := range uint8(2) {
			b := l.start("b", 1, func(c *Config) { c.DelegateProtocolMax, c.DelegateProtocolVersion = 1, version })
			join(t, b, a)
			eventually(t, "the peer shows the version", func() bool {
				return slices.ContainsFunc(a.Members(), func(n *Node) bool { return n.Name == "b" && n.DCur == version })
			})
			_ = b.Shutdown()
		}
	})
}

func TestUpdateNodeSucceedsWithinASecondOnALAN(t *testing.T) {
	for _, size := range []int{2, 3, 7} {
		for _, pause := range []time.Duration{100 * time.Millisecond, 1100 * time.Millisecond} {
			t.Run(fmt.Sprint(size, " nodes, every ", pause), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					nodes, programs := newLAN(t).startPrograms(size)
					var calls sync.WaitGroup
					for i := range 20 {
						calls.Go(func() {
							programs[0].setMeta(fmt.Sprint(i))
							if err := nodes[0].UpdateNode(time.Second); err != nil {
								t.Errorf("call %d: %v", i, err)
							}
						})
						time.Sleep(pause)
					}
					calls.Wait()
					eventually(t, "all have the last update", func() bool { return allShow(nodes, "n0", "19") })
				})
			})
		}
	}
}

func TestUpdateNodeFailsIfItsCopiesTakeLongerThanItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := newLAN(t).startPrograms(2)
		time.Sleep(10 * time.Second)
		if err := nodes[0].UpdateNode(150 * time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("UpdateNode returns %v", err)
		}
	})
}
