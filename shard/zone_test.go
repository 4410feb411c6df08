package shard_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
)

func TestTheZoneDefaultsToThatOfTheNode(t *testing.T) {
	for configured, want := range map[string]string{"": "eu-west-1a", "rack-7": "rack-7"} {
		synctest.Test(t, func(t *testing.T) {
			var network nektontest.Network
			node, err := nekton.Start(nekton.Config{
				Name: "a", Zone: "eu-west-1a", Voters: []string{"a"}, Network: network.Host("a"), Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer node.Kill()
			group, err := shard.Join(node, lease.New(node), shard.Config{Name: "zones", Zone: configured})
			if err != nil {
				t.Fatal(err)
			}
			defer group.Close()
			go func() { _ = group.Run(t.Context(), nil, func(context.Context, string, int64) error { return nil }) }()
			time.Sleep(time.Minute)
			if owners := group.Placement().Owners("key", 1); len(owners) != 1 || owners[0].Zone != want {
				t.Errorf("with Zone %q, the owners are %+v", configured, owners)
			}
		})
	}
}
