package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/nekton-go/nekton/report"
)

const whyHelp = `Explains why a member is or was suspect, failed or gone. It queries all members and merges their
views and histories. An unknown name is not an error; with -json, the field "known" is then false.

  nekton why 10.0.0.7:7946 web-2
`

// why is nekton why.
func why(ctx context.Context, c *command) error {
	asJSON := c.Bool("json", false, "print the result as JSON")
	name := operands{fewest: 1, most: 1, want: "HOST:PORT of any member and the NAME of the member to explain"}
	from, words, err := c.asking(ctx, whyHelp, name)
	if err != nil {
		return err
	}
	cluster, err := askAll(ctx, from)
	if err != nil {
		return err
	}
	if *asJSON {
		return printJSON(c.out, newExplanation(cluster, words[0]))
	}
	for _, line := range cluster.Why(words[0]) {
		fmt.Fprintln(c.out, line)
	}
	return nil
}

// An explanation is the output of nekton why -json.
type explanation struct {
	Name      string              `json:"name"`
	Known     bool                `json:"known"`
	Responded bool                `json:"responded"`
	States    map[string][]string `json:"states"`
	Findings  []report.Finding    `json:"findings"`
	History   []*report.Moment    `json:"history"`
}

func newExplanation(cluster *report.Cluster, name string) explanation {
	e := explanation{Name: name, States: cluster.States(name), Findings: []report.Finding{}}
	e.Responded = slices.ContainsFunc(cluster.Nodes, func(r report.Reply) bool { return r.Name == name && r.Err == nil })
	e.History = append([]*report.Moment{}, cluster.History(name)...)
	for _, f := range cluster.Findings(nil) {
		if slices.Contains(f.Members, name) {
			e.Findings = append(e.Findings, f)
		}
	}
	e.Known = e.Responded || len(e.States)+len(e.Findings)+len(e.History) > 0
	return e
}
