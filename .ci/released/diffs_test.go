package released

import (
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/heartbeat"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
	releasedstore "released.invalid/nekton/store"
)

// The load is high enough for batches. No node may reject anything.
func TestARollingUpgradeAndRollbackWhileValuesChange(t *testing.T) {
	huge := strings.Repeat("x", 70_000)
	record := func(node, beat int) any {
		if node == 3 {
			return fmt.Sprint(beat, huge)
		}
		return heartbeat.New(node, beat, []int{1, 5}[node%2])
	}
	play(t, func(c *cluster) {
		const size = 6
		c.faulty = true
		c.network.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
		beat := 0
		keepBusy := func(beats int) {
			for range beats {
				beat++
				for i, name := range c.names() {
					time.Sleep(12 * time.Millisecond)
					if err := c.nodes[name].Set("heartbeat", record(i, beat)); err != nil {
						c.Fatal(err)
					}
				}
			}
		}
		for _, r := range []release{old, current, old} {
			for i := range size {
				name := fmt.Sprint("n", i)
				if n := c.nodes[name]; n != nil && i%2 == 0 {
					c.crash(n)
				} else if n != nil {
					c.leave(n)
				}
				c.start(r, name)
				keepBusy(8)
				c.agree()
			}
			keepBusy(30)
			before := c.nodes["n1"].bytesSent()
			keepBusy(10)
			if perChange := (c.nodes["n1"].bytesSent() - before) / 10 / size; r == current && perChange > 500 {
				c.Errorf("after the upgrade, a node sends %d bytes for each change", perChange)
			}
		}
		c.agree()
	})
}

// A released node asks a current one over UDP for the base that it has lost.
func TestAReleasedNodeNeedsNoTCPForSmallValues(t *testing.T) {
	play(t, func(c *cluster) {
		c.faulty = true
		owner := c.start(current, "owner")
		c.start(current, "relay")
		c.start(old, "reader")
		c.agree()
		c.network.Firewall(nektontest.Link{Only: nektontest.TCP})
		for beat := range 3 {
			if beat == 1 {
				time.AfterFunc(1900*time.Millisecond, c.network.Cut(nektontest.Link{To: "reader"}))
			}
			if err := owner.Set("heartbeat", heartbeat.New(0, beat, 1)); err != nil {
				c.Fatal(err)
			}
			time.Sleep(2 * time.Second)
		}
		members, _ := c.nodes["reader"].knows()
		if text, _ := json.Marshal(members); !strings.Contains(string(text), `"Beat":2`) {
			c.Errorf("the released node has %s", text)
		}
	})
}

// With keys, today's nodes make differences field by field.
func TestAReleasedNodeReadsEncryptedDifferences(t *testing.T) {
	play(t, func(c *cluster) {
		owner := c.start(current, "owner", firstKey)
		c.start(old, "reader", firstKey)
		for beat := range 20 {
			before := c.nodes["reader"].bytesSent() + c.nodes["owner"].bytesSent()
			if err := owner.Set("heartbeat", heartbeat.New(0, beat, 40)); err != nil {
				c.Fatal(err)
			}
			time.Sleep(time.Second)
			c.agree()
			if sent := c.nodes["reader"].bytesSent() + c.nodes["owner"].bytesSent() - before; beat > 1 && sent > 10_000 {
				c.Errorf("change %d has taken %d bytes, as if the value had been fetched whole", beat, sent)
			}
		}
	})
}

func (m *member) bytesSent() int {
	_, stats := m.knows()
	sent := as[struct{ BytesSent, TCPBytesSent int }](stats)
	return sent.BytesSent + sent.TCPBytesSent
}

// recordOf returns a record of about 1 kB or 4 kB.
func recordOf(id types.NodeId, beat int) heartbeat.Record {
	return heartbeat.New(int(id[0]), beat, []int{heartbeat.UsualDisks, 2}[id[0]%2])
}

// The load is high enough for batches.
func TestGossipersAreUpgradedAndRolledBackWhileValuesChange(t *testing.T) {
	gob.Register(heartbeat.Record{})
	playGossip(t, func(c *gossipers) {
		beat := 0
		for _, r := range []release{old, current, old} {
			for _, id := range []types.NodeId{"1", "2", "3", "4", "5"} {
				if c.nodes[id] != nil {
					c.stop(id, time.Minute)
				}
				c.start(r, id)
				for range 8 {
					beat++
					for id, g := range c.nodes {
						time.Sleep(100 * time.Millisecond)
						g.UpdateSelf("heartbeat", recordOf(id, beat))
					}
				}
				c.agreeOnHeartbeats(beat)
			}
		}
	})
}

// agreeOnHeartbeats compares the records as JSON, because those of the release have been through that.
func (c *gossipers) agreeOnHeartbeats(beat int) {
	c.Helper()
	until(c, "all nodes have the latest records", func() (missing string) {
		for id, g := range c.nodes {
			state := g.GetLocalState()
			for owner := range c.nodes {
				got, _ := json.Marshal(as[heartbeat.Record](state[owner].Value["heartbeat"]))
				want, _ := json.Marshal(recordOf(owner, beat))
				if string(got) != string(want) {
					return fmt.Sprintf("%s has %.100s of %s", id, got, owner)
				}
			}
		}
		return ""
	})
}

// Each side in turn changes a value, and the other rebuilds it from a difference.
func TestStoresOfBothReleasesReadEachOthersDifferences(t *testing.T) {
	for _, size := range []int{4000, 60000} {
		current, _ := store.New(store.Config{Self: "current"})
		released, _ := releasedstore.New(releasedstore.Config{Self: "released"})
		for change := range 2 {
			value, budget := make([]byte, size+change), store.MaxDelta
			errSet := current.Map("current").Prepare("key", value)(current, time.Now())
			errReleasedSet := released.Map("released").Prepare("key", value)(released, time.Now())
			ours := current.AppendDeltaDiffs(nil, "current", released.AppendDigest(nil, "current"))
			theirs := released.AppendDeltaDiffs(nil, "released", current.AppendDigest(nil, "released"))
			_, errMerge := current.MergeDiffs(theirs, true, &budget)
			_, errReleasedMerge := released.MergeDiffs(ours, true, &budget)
			if err := errors.Join(errSet, errReleasedSet, errMerge, errReleasedMerge); err != nil {
				t.Fatal(err)
			}

			got, _ := current.Get("released", "key")
			gotThere, _ := released.Get("current", "key")
			if len(got) != len(value) || len(gotThere) != len(value) || change > 0 && len(ours)+len(theirs) > 200 {
				t.Errorf("%d bytes: deltas of %d and %d have brought %d and %d", len(value), len(ours), len(theirs), len(gotThere), len(got))
			}
		}
	}
}
