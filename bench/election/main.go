// Command election compares the leader election and the locks of package lease with those of etcd and hashicorp/raft, and prints the table
// of docs/reference/benchmarks.md. It needs Linux, and etcd in PATH.
//
// Each system has three application processes on loopback, and etcd also has three servers. All clusters run side by side and take turns
// in each scenario, so that other load on the machine affects them alike.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/lease"
)

const (
	size = 3               // nodes of a cluster
	ttl  = 5 * time.Second // of nekton's and etcd's leases; raft keeps its default timeouts of 1 s
)

func systems() []string { return []string{"nekton", "etcd", "raft"} }

func main() {
	runs := flag.Int("runs", 5, "how often to repeat all scenarios, each time with new clusters")
	only := flag.String("only", "", "after the cold start, run only the scenarios whose names contain this `text`")
	node := flag.String("node", "", "internal: be the application process with this configuration")
	flag.Parse()
	var err error
	if *node != "" {
		err = runNode(*node)
	} else {
		err = compare(*runs, *only)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "election:", err)
		os.Exit(1)
	}
}

func compare(runs int, only string) error {
	chosen := slices.DeleteFunc(scenarios(), func(s scenario) bool { return !strings.Contains(s.name, only) })
	_, noEtcd := exec.LookPath("etcd")
	switch {
	case runs < 1:
		return errors.New("-runs must be at least 1")
	case len(chosen) == 0:
		return fmt.Errorf("no scenario's name contains %q", only)
	case runtime.GOOS != "linux":
		return errors.New("this benchmark needs Linux")
	case noEtcd != nil:
		return errors.New("etcd is not in PATH; on Debian, install it with: apt-get install etcd-server")
	}
	var results table
	defer results.print(os.Stdout) // after an error, what has been measured
	for run := range runs {
		fmt.Fprintf(os.Stderr, "run %d of %d\n", run+1, runs)
		if err := runOnce(chosen, &results); err != nil {
			return err
		}
	}
	return nil
}

// runOnce starts a cluster of each system, and takes them through the scenarios.
func runOnce(chosen []scenario, results *table) error {
	dir, err := os.MkdirTemp("", "election")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var clusters []*cluster
	for _, system := range systems() {
		c := newCluster(system, dir)
		defer c.kill()
		clusters = append(clusters, c)
	}
	for i, s := range slices.Insert(slices.Clone(chosen), 0, scenario{"Cold start", coldStart}) {
		if i > 0 {
			time.Sleep(lease.MaxTerm + time.Second + rand.N(ttl/3)) // past the quiet period, at a random phase of the renewals
		}
		for _, turn := range rand.Perm(len(clusters)) {
			c := clusters[turn]
			figures, err := s.measure(c)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", c.system, s.name, err)
			}
			for _, f := range figures {
				results.add(s.name+f.label, c.system, f.value)
			}
		}
	}
	return nil
}
