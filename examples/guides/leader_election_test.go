//go:build go1.25

package guides

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

func TestANodeLeadsOnceItIsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healthyAt := time.Now().Add(time.Minute)
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			c.Check = func(context.Context) error {
				if time.Now().Before(healthyAt) {
					return errors.New("the disk is not mounted")
				}
				return nil
			}
			return nekton.Start(c)
		}, "a")
		err := leadWhileHealthy(t.Context(), lease.New(c.Running()["a"]), func(context.Context, int64) error { return nil })
		if late := time.Since(healthyAt); err != nil || late < 0 || late > 6*time.Second {
			t.Errorf("the node leads %v after its recovery: %v", late, err)
		}
	})
}

// The error of a broken connection can wrap net.ErrClosed, as that of a closed node does.
func TestANodeLeadsAgainAfterAnOutageOfTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var nodes sync.WaitGroup
		repairedAt, ledAt := time.Now().Add(lease.MaxTerm+5*time.Second), make(chan time.Time, 3)
		ctx, stop := context.WithDeadline(t.Context(), repairedAt.Add(time.Minute))
		defer stop()
		for _, name := range []string{"a", "b", "c"} {
			nodes.Go(func() {
				_ = serve(ctx, host(&network, name), func(ctx context.Context, _ int64) error {
					if time.Now().Before(repairedAt) {
						return net.ErrClosed
					}
					ledAt <- time.Now()
					<-ctx.Done()
					return ctx.Err()
				})
			})
		}
		nodes.Wait()
		if len(ledAt) == 0 || (<-ledAt).Sub(repairedAt) > 2*time.Second {
			t.Error("no node leads soon after the outage")
		}
	})
}
