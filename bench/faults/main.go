// Faults compares the drop-in with memberlist when peers freeze, vanish or churn. It crosses the ways in which four projects call
// memberlist (callers.go) with a list of conditions (conditions.go), in virtual time. It prints a table, and fails where nekton is clearly
// worse (verdict.go). It is the same program with either library, but for one line in go.mod.
//
//	go run ./faults
//	go run ./faults -rows 'dskit/|/frozen' -runs 20
//
// Each figure is a mean over the runs, among the healthy nodes. Traffic is per node, and connections include failed attempts.
// Neither library takes a seed, so runs do not replay.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/nekton-go/nekton/bench/either"
)

func main() {
	rows := regexp.MustCompile(".")
	flag.TextVar(rows, "rows", rows, "regular expression for the scenarios, which are named caller/condition")
	runs := flag.Int("runs", 4, "number of runs per scenario and library")
	isWorker := flag.Bool("worker", false, "play the first scenario with the library that this program is built with, and print JSON")
	flag.Parse()
	var err error
	switch list := scenarios(rows); {
	case len(list) == 0:
		err = fmt.Errorf("-rows %q matches no scenario", rows)
	case *runs < 1:
		err = fmt.Errorf("-runs is %d, want at least 1", *runs)
	case *isWorker:
		work(list[0], *runs)
	default:
		err = compare(os.Stdout, list, *runs)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// compare prints the table, and returns nekton's losses as an error.
func compare(out io.Writer, list []scenario, runs int) error {
	dir, err := os.MkdirTemp("", "faults")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, err := either.Build(dir, "faults")
	if err != nil {
		return err
	}
	fmt.Fprintln(out, header())
	var losses []string
	for _, s := range list {
		r := newRow(s, programs)
		if err := r.measure(runs); err != nil {
			return err
		}
		fmt.Fprintln(out, r)
		losses = append(losses, r.losses()...)
	}
	if len(losses) > 0 {
		return errors.New(strings.Join(losses, "\n"))
	}
	return nil
}
