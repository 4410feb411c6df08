package guides

import (
	"context"
	"errors"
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
