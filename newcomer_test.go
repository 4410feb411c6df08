//go:build go1.25

package nekton_test

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func startQuietly(c nekton.Config) (*nekton.Node, error) {
	c.Logger = slog.New(slog.DiscardHandler)
	return nekton.Start(c)
}

// At 50 kB a second, copies of messages from before the join are still in the gossip queues, and reach the new node in any order.
func TestANodeThatJoinsDuringBroadcastsHandlesThemInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, startQuietly, "a", "b", "c", "d", "e")
		c.WaitAgreed()
		time.Sleep(time.Second)
		var mu sync.Mutex
		var got []uint16
		const before, total = 30, 50
		for i := range uint16(total) {
			if i == before {
				c.Start("new").Handle("count", func(m nekton.Message) ([]byte, error) {
					mu.Lock()
					defer mu.Unlock()
					got = append(got, binary.BigEndian.Uint16(m.Body))
					return nil, nil
				})
				c.WaitAgreed()
			}
			if err := c.Running()["a"].Broadcast("count", append(binary.BigEndian.AppendUint16(nil, i), make([]byte, 1000)...)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if first := slices.Index(got, before); !slices.IsSorted(got) || first < 0 || len(got)-first != total-before {
			t.Errorf("the new node has handled %v; want increasing numbers, and all from %d to %d", got, before, total-1)
		}
	})
}

// Each case leaves e failed or left, and returns a node that has not seen it go. That node must list in Gone what a lists, with the
// same time, or the sharding recipe of docs/sharding.md gives the two different owners.
func TestANodeThatHasJustStartedKnowsWhoIsGone(t *testing.T) {
	type cluster = nektontest.Cluster[*nekton.Node]
	var seeds map[string][]string
	for name, story := range map[string]func(*cluster) *nekton.Node{
		"it joins after a crash": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(10 * time.Second)
			return c.Start("new")
		},
		"it joins after a graceful leave": func(c *cluster) *nekton.Node {
			_ = c.Running()["e"].Close()
			time.Sleep(3 * time.Second)
			return c.Start("new")
		},
		"it crashed together with e": func(c *cluster) *nekton.Node {
			c.Crash("e")
			c.Crash("b")
			time.Sleep(3 * time.Second)
			return c.Start("b")
		},
		"its seed knows it second-hand": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(3 * time.Second)
			c.Start("first")
			time.Sleep(3 * time.Second)
			seeds["new"] = []string{"first"}
			return c.Start("new")
		},
		"its seed has not joined yet": func(c *cluster) *nekton.Node {
			c.Crash("e")
			time.Sleep(3 * time.Second)
			seeds["new"] = []string{"first"}
			c.Split([]string{"first", "new"})
			c.Start("first")
			n := c.Start("new")
			time.Sleep(time.Second)
			c.Split()
			time.Sleep(12 * time.Second)
			return n
		},
		"it has no seed, and is taken back": func(c *cluster) *nekton.Node {
			c.Crash("e")
			c.Crash("b")
			time.Sleep(3 * time.Second)
			seeds["b"] = nil
			n := c.Start("b")
			c.WaitAgreed()
			time.Sleep(2 * time.Second)
			return n
		},
		"it joins before a host failure is detected": func(c *cluster) *nekton.Node {
			c.Split([]string{"e"})
			n := c.Start("new")
			for _, listed := c.Running()["a"].Member("e"); listed; _, listed = c.Running()["a"].Member("e") {
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(2 * time.Second)
			return n
		},
		"it joins at the moment of a crash": func(c *cluster) *nekton.Node {
			c.Crash("e")
			n := c.Start("new")
			time.Sleep(3 * time.Second)
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				seeds = map[string][]string{}
				c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
					c.Join = []string{"a"}
					if join, ok := seeds[c.Name]; ok {
						c.Join = join
					}
					return startQuietly(c)
				}, "a", "b", "c", "e")
				c.WaitAgreed()
				time.Sleep(2 * time.Second)
				n := story(c)
				if err := n.WaitJoined(t.Context()); err != nil {
					t.Fatal(err)
				}
				got := n.Gone()
				want := slices.DeleteFunc(c.Running()["a"].Gone(), func(m nekton.Member) bool { return m.Name == n.Name() })
				if len(want) != 1 || fmt.Sprint(got) != fmt.Sprint(want) || (got[0].Why == nil) != (want[0].Why == nil) {
					t.Fatalf("Gone is %v, want %v", got, want)
				}
				if apart := got[0].Since.Sub(want[0].Since).Abs(); apart > time.Second {
					t.Errorf("Since is %v off", apart)
				}
				if s := n.Stats(); s.Failed+s.Left > 0 || int(s.Joined) != len(n.Members()) {
					t.Errorf("%d joined, %d failed and %d left; want only the %d members", s.Joined, s.Failed, s.Left, len(n.Members()))
				}
			})
		})
	}
}

func TestAMissedFailureIsNoEventAndEndsWhenTheMemberReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, startQuietly, "a", "b", "e")
		c.WaitAgreed()
		c.Crash("e")
		time.Sleep(3 * time.Second)
		n, events := c.Start("new"), make(chan nekton.EventKind, 10)
		go func() {
			for e := range n.Events(t.Context()) {
				if e.Member.Name == "e" && e.Kind != nekton.Updated {
					events <- e.Kind
				}
			}
		}()
		time.Sleep(time.Second)
		if len(n.Gone()) != 1 || len(events) > 0 {
			t.Fatalf("Gone is %v, after %d events about e", n.Gone(), len(events))
		}
		c.Start("e")
		time.Sleep(time.Second)
		if len(n.Gone()) > 0 || len(events) != 1 || <-events != nekton.Joined {
			t.Errorf("e is back: Gone is %v, want nobody, and one event Joined", n.Gone())
		}
	})
}
