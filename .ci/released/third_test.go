//go:build go1.25 && !fc4bf6f && !c6911a8

package released

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
	released "released.invalid/nekton"
)

// The third release added kept connections, broadcast repair, lease hints and voter conflicts. This file uses them across releases.

// dropInDiagnosis is what doctor says of a cluster with a drop-in node of this release.
const dropInDiagnosis = "Healthy: 4 members"

// A dialCounter counts the connections that a host opens.
type dialCounter struct {
	today.Network
	dials atomic.Int64
}

func (d *dialCounter) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.dials.Add(1)
	return d.Network.Dial(ctx, network, address)
}

func TestEachReleaseKeepsConnectionsToTheOther(t *testing.T) {
	for _, keys := range [][][]byte{nil, {firstKey}} {
		bothWays(t, func(c *cluster, first, second release) {
			host := &dialCounter{Network: c.network.Host("asker")}
			asker := c.startWith(first, today.Config{Name: "asker", Keys: keys, Network: host})
			target := c.startWith(second, today.Config{Name: "target", Keys: keys})
			target.handle("slow", func(string, []byte) ([]byte, error) { time.Sleep(5 * time.Millisecond); return []byte("late"), nil })
			c.agree()
			time.Sleep(5 * time.Second)
			before := host.dials.Load()
			for i := range 50 { // the response to a canceled request must not reach the next caller
				ctx, cancel := context.WithCancel(c.Context())
				time.AfterFunc(time.Millisecond, cancel)
				if response, err := asker.Ask(ctx, "target", "slow", nil); err == nil {
					c.Errorf("a canceled request gets %q", response)
				}
				time.Sleep(10 * time.Millisecond)
				if response, err := asker.Ask(c.Context(), "target", "say", fmt.Append(nil, i)); string(response) != fmt.Sprint("target hears ", i) {
					c.Errorf("request %d gets %q: %v", i, response, err)
				}
			}
			if dials := host.dials.Load() - before; dials > 3 { // one may be a push-pull
				c.Errorf("100 requests have opened %d connections", dials)
			}
		})
	}
}

// A tally records the numbers that each member handles on the topic "count".
type tally struct {
	mu      sync.Mutex
	handled map[[2]string][]int // by sender and receiver
}

func newTally(c *cluster) *tally {
	t := &tally{handled: map[[2]string][]int{}}
	for name, m := range c.nodes {
		m.handle("count", func(from string, body []byte) ([]byte, error) {
			number, err := strconv.Atoi(string(body))
			t.mu.Lock()
			defer t.mu.Unlock()
			t.handled[[2]string{from, name}] = append(t.handled[[2]string{from, name}], number)
			return nil, err
		})
	}
	return t
}

func (t *tally) of(from, to string) []int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.handled[[2]string{from, to}])
}

// A member is cut off for longer than gossip lasts. Only members of the other release have what it has missed.
func TestEachReleaseRepairsTheBroadcastsOfTheOther(t *testing.T) {
	bothWays(t, func(c *cluster, first, second release) {
		c.faulty = true
		sender := c.start(first, "sender")
		c.start(first, "relay")
		c.start(second, "receiver")
		got := newTally(c)
		c.agree()
		time.Sleep(5 * time.Second)
		var sent []int
		for number := range 300 {
			switch number {
			case 50:
				c.network.Split([]string{"receiver"})
			case 200:
				c.network.Split()
				c.network.Lose(0.1)
			}
			if err := sender.Broadcast("count", fmt.Append(nil, number)); err != nil {
				c.Fatal(err)
			}
			sent = append(sent, number)
			time.Sleep(20 * time.Millisecond)
		}
		c.network.Lose(0)
		time.Sleep(30 * time.Second)
		if list := got.of("sender", "receiver"); !slices.Equal(list, sent) {
			c.Errorf("the receiver has handled %v", list)
		}
	})
}

// leaseHint returns the probable holder of the lease "leader", and its token, as a node of either release knows them.
func leaseHint(n node) today.LeaseHint {
	if n, ok := n.(*released.Node); ok {
		hint, _ := n.LeaseHint("leader")
		return as[today.LeaseHint](hint)
	}
	hint, _ := n.(*today.Node).LeaseHint("leader")
	return hint
}

// agree also checks that no release shows an announcement as metadata.
func TestEachReleaseReadsTheLeaseHintsOfTheOther(t *testing.T) {
	bothWays(t, func(c *cluster, first, second release) {
		e := elect(c, first, second, first, second)
		expect := func(holder string) {
			c.Helper()
			time.Sleep(2 * time.Second)
			e.state.Lock()
			token := e.token
			e.state.Unlock()
			for name, n := range c.nodes {
				if hint := leaseHint(n.node); hint.Holder != holder || holder != "" && hint.Token != token {
					c.Errorf("%s, of %s release, has the hint %+v, want %q with token %d", name, n.release, hint, holder, token)
				}
			}
			c.agree()
		}
		e.campaign("a", time.Hour)
		e.awaitLeader("a")
		e.campaign("d", time.Hour)
		expect("a")
		e.kill("a")
		e.awaitLeader("d")
		expect("d")
		e.candidates["d"].resign()
		expect("")
	})
}

// Two voter lists have a quorum each, one of released nodes and one of today's.
func TestEachReleaseStopsAtAVoterConflictWithTheOther(t *testing.T) {
	play(t, func(c *cluster) {
		lists := map[release][]string{old: {"a", "b", "c"}, current: {"d", "e", "f"}}
		for r, voters := range lists {
			for _, name := range voters {
				c.startWith(r, today.Config{Name: name, Voters: voters})
			}
		}
		c.agree()
		time.Sleep(10 * time.Second)
		for name, m := range c.nodes {
			conflict, want := []string(nil), lists[old]
			switch n := m.node.(type) {
			case *today.Node:
				conflict = n.VoterList().Conflict
			case *released.Node:
				conflict, want = n.VoterList().Conflict, lists[current]
			}
			if m.InMajority() || !slices.Equal(conflict, want) {
				c.Errorf("%s, of %s release, has the conflict %v, want %v; quorum: %v", name, m.release, conflict, want, m.InMajority())
			}
		}
		if err := c.nodes["d"].node.(voter).ChangeVoters(c.Context(), "a", "b", "d"); err != nil {
			c.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for name, m := range c.nodes {
			if !m.InMajority() {
				c.Errorf("%s, of %s release, has no quorum after ChangeVoters", name, m.release)
			}
		}
	})
}
