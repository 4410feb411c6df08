//go:build go1.25

package guides

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/transport"
)

func TestTheOverviewElectsALeader(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the voters' quiet period")
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var leaders atomic.Int32
	var nodes sync.WaitGroup
	addrs := freeAddrs(t, 3)
	for i, name := range []string{"a", "b", "c"} {
		nodes.Go(func() {
			err := overview(ctx, name, addrs[i], addrs, func(ctx context.Context, _ int64) error {
				leaders.Add(1)
				stop()
				<-ctx.Done()
				return ctx.Err()
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	if nodes.Wait(); leaders.Load() != 1 {
		t.Errorf("%d leaders, want 1", leaders.Load())
	}
}

// freeAddrs returns loopback addresses whose ports were free a moment ago.
func freeAddrs(t *testing.T, n int) (addrs []string) {
	for range n {
		socket, err := transport.Listen(t.Context(), nil, "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		addrs = append(addrs, socket.LocalAddr().String())
	}
	return addrs
}
