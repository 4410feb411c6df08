package apitest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

func TestClearingOrOverwritingAllTagsLeavesAShardGroupIntact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		join := func(node *nekton.Node) *shard.Group {
			group, err := shard.Join(node, lease.New(node), shard.Config{Name: "group"})
			if err != nil {
				t.Fatal(err)
			}
			return group
		}
		c := nektontest.NewCluster(t, nekton.Start, "a")
		node := c.Running()["a"]
		var run sync.WaitGroup
		defer run.Wait()
		group := join(node)
		defer group.Close()
		run.Go(func() {
			_ = group.Run(t.Context(), []string{"key"}, func(ctx context.Context, _ string, _ int64) error {
				<-ctx.Done()
				return nil
			})
		})
		time.Sleep(2 * lease.MaxTerm)

		self, _ := node.Member("a")
		if len(self.Values()) == 0 {
			t.Error("the group's keys are not visible")
		}
		for key := range self.Values() {
			for _, err := range []error{node.Set(key, ""), node.Delete(key)} {
				if !errors.Is(err, nekton.ErrReservedKey) {
					t.Errorf("changing %q returns %v", key, err)
				}
			}
		}
		router := join(c.Start("router"))
		defer router.Close()
		time.Sleep(3 * time.Second)
		if members := router.Placement().Members(); len(members) != 1 {
			t.Errorf("a later router sees the members %v", members)
		}
	})
}
