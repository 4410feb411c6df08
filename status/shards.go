package status

import (
	"context"

	"github.com/nekton-go/nekton/report"
)

// A shardGroup is a group as the page shows it.
type shardGroup struct {
	Summary string               `json:"summary"`
	Members []report.ShardMember `json:"members"`
	Waits   []shardWait          `json:"waits"`
}

type shardWait struct {
	Text    string `json:"text"`
	Overdue bool   `json:"overdue"`
}

func shardGroups(all *report.Cluster) []shardGroup {
	groups := []shardGroup{}
	for _, g := range all.Shards() {
		shown := shardGroup{Summary: g.String(), Members: g.Members, Waits: []shardWait{}}
		for _, w := range g.Waits {
			shown.Waits = append(shown.Waits, shardWait{w.String(), w.Overdue})
		}
		groups = append(groups, shown)
	}
	return groups
}

// explainKey returns a sentence about a key for each group. It takes a turn like a round of queries, which limits the load on the members.
func (a *asker) explainKey(ctx context.Context, key string) ([]string, error) {
	seen, err := a.latest(ctx)
	if err != nil {
		return nil, err
	}
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	all, err := report.AskShards(ctx, &via{Source: a.from, first: seen.from.first}, key)
	if err != nil {
		return nil, err
	}
	sentences := []string{}
	for _, g := range all.Shards() {
		sentences = append(sentences, g.ExplainKey(key))
	}
	return sentences, nil
}
