package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const doctorHelp = `Queries all members and reports what is broken or inconsistent, the worst first, with a remedy. If the
cluster has voters, lost quorum and partitions come first. The exit status is 1 if there is a problem, and 0
if there are only notes, such as "One more failure loses quorum".

  nekton doctor 10.0.0.7:7946
`

// askAgain is the pause before the doctor asks once more. Nobody should be accused of a busy moment.
const askAgain = 4 * time.Second

// doctor is nekton doctor.
func doctor(ctx context.Context, c *command) error {
	cfg, _, err := c.asking(ctx, doctorHelp, 0)
	if err != nil {
		return err
	}
	cluster, err := askAll(ctx, &cfg)
	if err != nil {
		return err
	}
	found := cluster.Findings(nil)
	if slices.ContainsFunc(found, isProblem) {
		fmt.Fprintln(c.err, "Something is odd. Asking once more …")
		select {
		case <-time.After(askAgain):
		case <-ctx.Done():
			return errInterrupted
		}
		before := cluster
		if cluster, err = askAll(ctx, &cfg); err != nil {
			return err
		}
		found = cluster.Findings(before)
	}
	printDiagnosis(c.out, cluster, found)
	if slices.ContainsFunc(found, isProblem) {
		return errTold
	}
	return nil
}

func isProblem(f report.Finding) bool { return !f.Note }

// printDiagnosis prints lost quorum and partitions first, then a summary, then the other findings.
func printDiagnosis(w io.Writer, cluster *report.Cluster, found []report.Finding) {
	var paragraphs []string
	for _, f := range found {
		text := f.String() + ".\n"
		if f.Do != "" {
			text += "  → " + f.Do + "\n"
		}
		paragraphs = append(paragraphs, text)
	}
	urgent := 0
	for urgent < len(found) && (found[urgent].Kind == report.QuorumLost || found[urgent].Kind == report.Partition) {
		urgent++
	}
	summary := summarize(cluster, !slices.ContainsFunc(found, isProblem))
	if quorum := cluster.Quorum(); quorum != "" && urgent == 0 {
		summary += quorum + ".\n"
	}
	fmt.Fprint(w, strings.Join(slices.Insert(paragraphs, urgent, summary), "\n"))
}

func summarize(cluster *report.Cluster, healthy bool) string {
	answered := 0
	for _, r := range cluster.Nodes {
		if r.Err == nil {
			answered++
		}
	}
	switch {
	case healthy && len(cluster.Nodes) == 1:
		return fmt.Sprintf("All well: %s is the only member.\n", logs.Word(cluster.Nodes[0].Name))
	case healthy:
		return fmt.Sprintf("All well: %d members agree on who is alive, and on settings, and reach each other.\n", answered)
	}
	return fmt.Sprintf("%d of %d members have answered.\n", answered, len(cluster.Nodes))
}
