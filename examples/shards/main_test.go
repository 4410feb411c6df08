//go:build examples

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

func TestEveryRequestCountsOnceThroughAHandoverAndACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := storage(t.TempDir())
		services := map[string]*service{}
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			c.Voters = []string{"a", "b", "c"}
			node, err := nekton.Start(c)
			if err != nil {
				return nil, err
			}
			if services[c.Name], err = newService(node, shard.Config{Name: "counters"}, data); err == nil {
				go services[c.Name].run(t.Context())
			}
			return node, err
		}, "a", "b", "c", "d", "e")
		c.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
		time.Sleep(15 * time.Second)
		for round := range 20 {
			switch round {
			case 1:
				go services["e"].group.Close()
			case 18:
				time.Sleep(3 * time.Second)
				c.Crash("d")
				time.Sleep(7 * time.Second)
			}
			for i := range 30 {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				response, err := services["a"].increment(ctx, fmt.Sprint("user-", i))
				cancel()
				if !strings.HasPrefix(string(response), fmt.Sprint(round+1, " on ")) {
					t.Fatalf("request %d of user %d: %q, %v", round+1, i, response, err)
				}
			}
		}
	})
}

func TestALoadFencesEarlierOwners(t *testing.T) {
	s := storage(t.TempDir())
	_, _ = s.load("0", 9)
	_ = s.increment("0", 9, "user")
	if counts, err := s.load("0", 10); counts["user"] != 1 {
		t.Errorf("loaded %v, %v", counts, err)
	}
	if s.increment("0", 9, "user") == nil {
		t.Error("a late write was acknowledged")
	}
}
