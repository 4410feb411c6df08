// States lets nodes with large states join, on memberlist and on nekton, and prints what each join costs. It is the same
// program with either, but for one line in go.mod. The nodes of a run live in one process, on loopback.
//
// Its tests also compare the seeds that Join reaches on slow links, in virtual time. NEKTON_LONG=1 widens that sweep.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"

	"github.com/nekton-go/nekton/bench/either"
	"github.com/nekton-go/nekton/bench/posix"
)

func main() {
	nodes, size := flag.Int("nodes", 64, "number of nodes"), flag.Int("state", 1<<20, "state size per node, in bytes")
	runs, together := flag.Int("runs", 7, "number of runs per library"), flag.Bool("together", false, "all join at once")
	one := flag.Bool("one", false, "measure once, with the library that this program is built with")
	flag.Parse()
	var err error
	if *one {
		var c cost
		if c, err = join(*nodes, *size, *together); err == nil {
			err = json.NewEncoder(os.Stdout).Encode(c)
		}
	} else {
		var costs [2][]cost
		costs, err = compare(*runs, "-nodes", fmt.Sprint(*nodes), "-state", fmt.Sprint(*size), fmt.Sprintf("-together=%t", *together))
		if err == nil {
			fmt.Printf("| %d nodes with %d bytes of state join | memberlist | nekton |\n| --- | ---: | ---: |\n", *nodes, *size)
			row("CPU per join, ms", costs, func(c cost) float64 { return c.CPU })
			row("Allocated per join, MB", costs, func(c cost) float64 { return c.Allocated })
			row("States merged per join", costs, func(c cost) float64 { return c.States })
			row("Convergence time, s", costs, func(c cost) float64 { return c.Took })
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A cost is what it takes until all know all.
type cost struct {
	CPU       float64 // milliseconds per join
	Allocated float64 // megabytes per join
	States    float64 // that were merged, per join
	Took      float64 // seconds
}

// compare measures both libraries in turn.
func compare(runs int, args ...string) (costs [2][]cost, err error) {
	dir, err := os.MkdirTemp("", "states")
	if err != nil {
		return costs, err
	}
	defer os.RemoveAll(dir)
	programs, err := either.Build(dir, "states")
	for i := 0; i < 2*runs && err == nil; i++ {
		var out []byte
		var c cost
		if out, err = exec.Command(programs[i%2], append(args, "-one")...).Output(); err == nil {
			err = json.Unmarshal(out, &c)
		}
		costs[i%2] = append(costs[i%2], c)
	}
	return costs, err
}

// row prints the median and the range of a figure.
func row(what string, costs [2][]cost, of func(cost) float64) {
	fmt.Printf("| %s |", what)
	for _, all := range costs {
		least, median, most := spread(all, of)
		fmt.Printf(" %.3g (%.3g–%.3g) |", median, least, most)
	}
	fmt.Println()
}

// spread returns the minimum, median and maximum of a figure.
func spread(runs []cost, of func(cost) float64) (least, median, most float64) {
	figures := make([]float64, len(runs))
	for i, c := range runs {
		figures[i] = of(c)
	}
	slices.Sort(figures)
	return figures[0], figures[len(figures)/2], figures[len(figures)-1]
}

// A program has a state that never changes.
type program struct {
	state  []byte
	merged *atomic.Int64
}

func (p program) NodeMeta(int) []byte             { return nil }
func (p program) NotifyMsg([]byte)                {}
func (p program) GetBroadcasts(int, int) [][]byte { return nil }
func (p program) LocalState(bool) []byte          { return p.state }
func (p program) MergeRemoteState([]byte, bool)   { p.merged.Add(1) }

// join lets all nodes join through the first one.
func join(nodes, size int, together bool) (c cost, err error) {
	p := program{make([]byte, size), new(atomic.Int64)}
	var all []*memberlist.Memberlist
	defer func() {
		for _, m := range all {
			_ = m.Shutdown()
		}
	}()
	for i := range nodes {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.AdvertisePort = fmt.Sprint("node-", i), "127.0.0.1", 0, 0
		c.LogOutput, c.Delegate, c.EnableCompression = io.Discard, p, false
		m, err := memberlist.Create(c)
		if err != nil {
			return cost{}, err
		}
		all = append(all, m)
	}
	heap, cpu, began, seed := allocated(), posix.CPUSeconds(), time.Now(), all[0].LocalNode().Address()
	var group errgroup.Group
	if !together {
		group.SetLimit(1)
	}
	for _, m := range all[1:] {
		group.Go(func() error { _, err := m.Join([]string{seed}); return err })
	}
	if err := group.Wait(); err != nil {
		return c, err
	}
	for slices.ContainsFunc(all, func(m *memberlist.Memberlist) bool { return m.NumMembers() < nodes }) {
		if time.Since(began) > 2*time.Minute {
			return c, errors.New("the cluster did not converge within two minutes")
		}
		time.Sleep(10 * time.Millisecond)
	}
	joins := float64(nodes - 1)
	return cost{
		CPU: (posix.CPUSeconds() - cpu) / joins * 1000, Allocated: (allocated() - heap) / joins / 1e6,
		States: float64(p.merged.Load()) / joins, Took: time.Since(began).Seconds(),
	}, nil
}

// allocated is the number of bytes that this process has allocated.
func allocated() float64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.TotalAlloc)
}
