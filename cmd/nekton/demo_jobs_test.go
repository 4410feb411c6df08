package main

import (
	"testing"

	"github.com/nekton-go/nekton/shard"
)

// Any of these nodes can become the leader, and the demo shows how its shards move.
func TestEachCandidateOfTheDemoOwnsShards(t *testing.T) {
	candidates := []shard.Member{{Name: "a1"}, {Name: "a2"}, {Name: "b1"}, {Name: "b2"}}
	placement, err := shard.NewPlacement(candidates)
	if err != nil {
		t.Fatal(err)
	}
	owned := map[string]int{}
	for _, job := range shardJobs() {
		owned[placement.Owners(job, 1)[0].Name]++
	}
	if len(owned) != len(candidates) {
		t.Errorf("the numbers of shards are %v", owned)
	}
}
