//go:build examples

package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestOnlyHealthyWorkersAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loads := map[string]float64{"sick": 0, "idle": 0.1, "busy": 0.9}
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			c.Values = map[string]any{"service": Service{"resize", c.Name, loads[c.Name]}}
			if c.Name == "sick" {
				c.Check = func(context.Context) error { return errors.New("the disk is full") }
			}
			return nekton.Start(c)
		}, "sick", "idle", "busy")
		time.Sleep(5 * time.Second)
		node := c.Running()["busy"]
		if s, _ := leastBusy(node, "resize"); s.Addr != "idle" {
			t.Errorf("the choice is %v", s)
		}
		c.Pause("idle")
		for e := range node.Events(t.Context()) {
			if e.Member.State != nekton.Alive {
				break
			}
		}
		if s, _ := leastBusy(node, "resize"); s.Addr != "busy" {
			t.Errorf("beside a suspect, the choice is %v", s)
		}
		if printLeastBusy(t.Context(), node, "encode") == nil {
			t.Error("a role without a worker is no error")
		}
	})
}
