package lease

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestASecondNewKeepsGrantsAndStartsNoQuietPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := nektontest.NewCluster(t, nekton.Start, "a").Running()["a"]
		try := func(name string, patience time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			return New(node).Hold(ctx, name, MaxTerm, func(context.Context, int64) error { return nil })
		}
		err := New(node).Hold(t.Context(), "held", MaxTerm, func(context.Context, int64) error {
			if err := try("free", time.Second); err != nil {
				t.Errorf("a free lease is not granted: %v", err)
			}
			if err := try("held", 3*MaxTerm); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a second Hold of a held lease returns %v", err)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestConcurrentCallsOfNewShareTheStateOfTheirNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nektontest.NewCluster(t, nekton.Start, "a", "b").Running()
		var calls sync.WaitGroup
		all := make([]*Leases, 16)
		for i := range all {
			calls.Go(func() { all[i] = New(nodes["a"]) })
		}
		calls.Wait()
		for i, l := range all {
			if l.shared != all[0].shared {
				t.Errorf("call %d has its own state", i)
			}
		}
		if New(nodes["b"]).shared == all[0].shared {
			t.Error("two nodes share their state")
		}
	})
}
