// Command papers repeats a sample of the experiments of SWIM, Lifeguard and Rapid in the simulator, and prints the published results
// beside the measured ones. docs/internals/papers.md explains the method and discusses the results.
//
//	go run .                                  all experiments
//	go run . -only lifeguard                  one experiment
//	go run . -quick                           tiny clusters, as a smoke test
//	go run . -docs ../../../docs/internals    also update the tables and plots of docs/internals/papers.md
//
// Every experiment runs under each of the three rule sets, with the same timing and the same seeds. Time is virtual, so the output
// depends only on the code.
//
//	swim.go, lifeguard.go, rapid.go    one paper each: its sample, its experiment and its published results
//	trial.go                           clusters, parallel runs and statistics
//	result.go, plot.go                 tables, the update of the page, and plots
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"
)

// An experiment runs its sample of one paper, or a tiny one if quick is set.
type experiment struct {
	name string
	run  func(quick bool) (result, error)
}

func experiments() []experiment {
	return []experiment{{"swim", swimPaper}, {"lifeguard", lifeguardPaper}, {"rapid", rapidPaper}}
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("papers: ")
	quick := flag.Bool("quick", false, "use tiny clusters and few runs; the results are not comparable with the papers")
	only := flag.String("only", "", "run one `experiment`: swim, lifeguard or rapid")
	docs := flag.String("docs", "", "update papers.md and its plots in this `directory`")
	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("unexpected argument %q; see -help", flag.Arg(0))
	}
	debug.SetGCPercent(400) // a run has a small heap and much garbage
	if err := run(os.Stdout, *only, *quick, *docs); err != nil {
		log.Fatal(err)
	}
}

func run(out io.Writer, only string, quick bool, docs string) error {
	found := false
	for _, e := range experiments() {
		if only != "" && only != e.name {
			continue
		}
		found = true
		r, err := e.run(quick)
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
		fmt.Fprintln(out, r)
		if docs == "" {
			continue
		}
		if err := r.publish(docs, e.name); err != nil {
			return err
		}
	}
	if !found {
		return fmt.Errorf("unknown experiment %q (valid: swim, lifeguard, rapid)", only)
	}
	return nil
}
