//go:build go1.25

package nekton_test

import (
	"encoding/binary"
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
