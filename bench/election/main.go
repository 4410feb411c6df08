// Command election compares the leader election and the locks of package lease with those of etcd and hashicorp/raft, and writes the table
// of docs/reference/benchmarks.md. It needs Linux, and etcd in PATH.
//
// Each system has three application processes on loopback, and etcd also has three servers. All clusters run side by side and take turns
// in each scenario, so that one is measured while the others settle.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	size = 3               // nodes of a cluster
	ttl  = 5 * time.Second // of nekton's and etcd's leases; raft keeps its default timeouts of 1 s
)

func systems() []string { return []string{"nekton", "etcd", "raft"} }

func main() {
	runs := flag.Int("runs", 3, "how often to repeat all scenarios, each time with new clusters")
	only := flag.String("only", "", "after the cold start, run only the scenarios whose names contain this `text`")
	root := flag.String("write", "", "write the table into the pages of the repository in this `directory`")
	node := flag.String("node", "", "internal: be the application process with this configuration")
	flag.Parse()
	var err error
	if *node != "" {
		err = runNode(*node)
	} else {
		err = compare(*runs, *only, *root)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "election:", err)
		os.Exit(1)
	}
}

func compare(runs int, only, root string) error {
	chosen := slices.DeleteFunc(scenarios(), func(s scenario) bool { return !strings.Contains(s.name, only) })
	_, noEtcd := exec.LookPath("etcd")
	switch {
	case runs < 1:
		return errors.New("-runs must be at least 1")
	case only != "" && root != "":
		return errors.New("-write needs all scenarios, so it excludes -only")
	case len(chosen) == 0:
		return fmt.Errorf("no scenario's name contains %q", only)
	case runtime.GOOS != "linux":
		return errors.New("this benchmark needs Linux")
	case noEtcd != nil:
		return errors.New("etcd is not in PATH; on Debian, install it with: apt-get install etcd-server")
	}
	version, err := exec.Command("etcd", "--version").Output()
	if err != nil {
		return fmt.Errorf("etcd --version: %w", err)
	}
	etcdVersion, _, _ := strings.Cut(strings.TrimPrefix(string(version), "etcd Version: "), "\n")

	log.SetFlags(0)
	began := time.Now()
	var results table
	var failures []error
	var writeErr error
	for run := range runs {
		progress := func(text string) {
			log.Printf("%6v run %d of %d: %s", time.Since(began).Round(time.Second), run+1, runs, text)
		}
		failures = append(failures, runOnce(chosen, &results, progress))
		results.runs++
		if root != "" { // after each run, so that an interruption loses only the current one
			writeErr = results.write(root, etcdVersion)
		}
	}
	results.print(os.Stdout)
	return errors.Join(append(failures, writeErr)...)
}

// runOnce starts a cluster of each system, and takes them through the scenarios. A cluster that fails in one is in an unknown state, so
// a new one takes its place.
func runOnce(chosen []scenario, results *table, progress func(string)) error {
	dir, err := os.MkdirTemp("", "election")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	clusters := map[string]*cluster{}
	defer func() {
		for _, c := range clusters {
			c.kill()
		}
	}()
	var failures []error
	for step, s := range slices.Insert(slices.Clone(chosen), 0, scenario{"Cold start", coldStart}) {
		progress(s.name)
		for _, system := range systems() {
			var figures []figure
			var err error
			if clusters[system] == nil {
				clusters[system] = newCluster(system, filepath.Join(dir, fmt.Sprint(step)))
				figures, err = coldStart(clusters[system])
			}
			if c := clusters[system]; step > 0 && err == nil {
				c.settle()
				figures, err = s.measure(c)
			}
			if err != nil {
				err = fmt.Errorf("%s, %s: %w", system, s.name, err)
				progress("FAILED: " + err.Error())
				failures = append(failures, err)
				clusters[system].kill()
				delete(clusters, system)
				continue
			}
			for _, f := range figures {
				results.add(s.name+f.label, system, f.value)
			}
		}
	}
	return errors.Join(failures...)
}
