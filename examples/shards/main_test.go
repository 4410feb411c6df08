//go:build go1.25 && examples

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

func TestRequestsReachTheOneOwnerBeforeAndAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		services := map[string]*service{}
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			node, err := nekton.Start(c)
			if err != nil {
				return nil, err
			}
			if services[c.Name], err = newService(node, shard.Config{}); err == nil {
				go services[c.Name].run(t.Context())
			}
			return node, err
		}, "a", "b", "c")
		c.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for round := range 2 {
			for i := range 30 {
				user := fmt.Sprint("user-", round, i)
				first, _ := services["a"].increment(ctx, user)
				second, err := services["b"].increment(ctx, user)
				if err != nil || string(second) != strings.Replace(string(first), "1", "2", 1) {
					t.Errorf("%s: %q, then %q, %v", user, first, second, err)
				}
			}
			if round == 0 {
				c.Crash("c")
				time.Sleep(time.Second)
			}
		}
	})
}
