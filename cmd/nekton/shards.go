package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const shardsHelp = `Shows the shard groups of a running cluster: the members with their owned and running keys, the
excluded members, and why keys wait. Given a key, it names the owner and says whether the key runs.
The key must be valid UTF-8. A member in the state standby offers to run keys, and has none yet.

  nekton shards 10.0.0.7:7946
  nekton shards 10.0.0.7:7946 tenant-42
`

// shards is nekton shards.
func shards(ctx context.Context, c *command) error {
	asJSON := c.Bool("json", false, "print the result as JSON")
	var only *string
	c.Func("group", "show only the group with this `name`", func(name string) error {
		only = &name
		return nil
	})
	from, words, err := c.asking(ctx, shardsHelp, operands{most: 1, want: "HOST:PORT of any member, and at most one KEY"})
	if err != nil {
		return err
	}
	var key string
	if len(words) > 0 {
		key = words[0]
		if key == "" || !utf8.ValidString(key) {
			return usageError{errors.New("KEY is empty, or is not valid UTF-8")}
		}
	}
	cluster, err := report.AskShards(ctx, from, key)
	if err != nil {
		return unanswered(ctx, from, err)
	}
	isStranger := cluster.Nodes[0].Stranger
	if key != "" && isStranger {
		return errors.New("keys are hidden from this host, because the cluster is not encrypted; run this command on a member's host")
	}
	groups := cluster.Shards()
	if only != nil {
		groups = slices.DeleteFunc(groups, func(g report.ShardGroup) bool { return g.Name != *only })
		if len(groups) == 0 {
			return fmt.Errorf("no member reports a shard group named %q", *only)
		}
	}
	switch {
	case *asJSON:
		return printJSON(c.out, map[string]any{"groups": groups})
	case len(groups) == 0:
		fmt.Fprintln(c.out, "No member reports a shard group.")
	case key != "":
		for _, g := range groups {
			fmt.Fprintf(c.out, "%s.\n", g.ExplainKey(key))
		}
	default:
		return printGroups(c.out, groups, isStranger)
	}
	return nil
}

func printGroups(out io.Writer, groups []report.ShardGroup, isStranger bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for i, g := range groups {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s.\n", &g)
		for _, wait := range g.Waits {
			fmt.Fprintf(w, "Waiting: %s.\n", &wait)
		}
		if len(g.Members) > 0 {
			fmt.Fprintln(w, "\nMEMBER\tOWNED\tRUNNING\tSTATE")
		}
		for _, m := range g.Members {
			printShardMember(w, m)
		}
	}
	if isStranger {
		fmt.Fprintln(w, "\nKey names, errors and reasons are hidden. To see them, run this command on a member's host.")
	}
	return w.Flush()
}

func printShardMember(w io.Writer, m report.ShardMember) {
	counts := "?\t?"
	if m.Reported {
		counts = fmt.Sprintf("%d\t%d", m.Owned, m.Running)
	}
	state := m.State
	if m.Reason != "" {
		state += ": " + logs.Sentence(m.Reason)
	}
	fmt.Fprintf(w, "%s\t%s\t%s\n", logs.Word(m.Name), counts, state)
}
