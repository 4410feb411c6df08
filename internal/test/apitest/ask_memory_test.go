package apitest

import (
	"bytes"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestWaitingRequestsDoNotCopyTheirBody(t *testing.T) {
	testkit.SkipIfShort(t)
	virtual(t, 2, nil, func(c *cluster) {
		const waiting, size = 500, 64 << 10
		body, release := bytes.Repeat([]byte("x"), size), make(chan struct{})
		c.nodes[0].Handle("slow", func(m nekton.Message) ([]byte, error) { <-release; return m.Body[len(m.Body)/2:], nil })
		var group sync.WaitGroup
		flood(c, &group, c.nodes[1], "n0", "slow", 128, func(error) {})
		time.Sleep(time.Second)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range waiting {
			group.Go(func() {
				if got, err := c.nodes[1].Ask(c.Context(), "n0", "slow", body); err != nil || !bytes.Equal(got, body[size/2:]) {
					c.Errorf("got %d bytes, %v", len(got), err)
				}
			})
		}
		time.Sleep(time.Second)
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / waiting; each > size/8 {
			c.Errorf("a waiting request takes %d bytes", each)
		}
		close(release)
		group.Wait()
	})
}
