package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nekton-go/nekton/bench/posix"
)

// measureAll runs the groups that need one core side by side, and then the others one at a time. It prints each group when it ends.
func measureAll(ctx context.Context, o options, groups []group) ([]result, error) {
	began := time.Now()
	progress := func(g group, text string) {
		log.Printf("%6v %s: %s", time.Since(began).Round(time.Second), g.name, text)
	}
	results, failures := make([][]result, len(groups)), make([]error, len(groups))
	measure := func(i int) {
		g, started := groups[i], time.Now()
		progress(g, fmt.Sprintf("group %d of %d", i+1, len(groups)))
		var err error
		results[i], err = measureInChild(ctx, o, g)
		text := ""
		for _, r := range results[i] {
			text += r.row(o.sizes()).String() + "\n"
		}
		fmt.Print(text)
		if err != nil {
			failures[i] = fmt.Errorf("group %s: %w", g.name, err)
			progress(g, "FAILED: "+err.Error())
			return
		}
		progress(g, fmt.Sprint("took ", time.Since(started).Round(time.Second)))
	}
	var running errgroup.Group
	running.SetLimit(runtime.NumCPU())
	for i, g := range groups {
		if g.needs == oneCore {
			running.Go(func() error { measure(i); return nil })
		}
	}
	_ = running.Wait() // the errors are in failures
	for i, g := range groups {
		if g.needs != oneCore {
			measure(i)
		}
	}
	return slices.Concat(results...), errors.Join(failures...)
}

// measureInChild runs a group in a new process, so that neither its heap nor its panic affects another. After an error, it returns the
// results that were complete.
func measureInChild(ctx context.Context, o options, g group) (results []result, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.limit, fmt.Errorf("it takes longer than -limit %v", o.limit))
	defer cancel()
	command := []string{self, "-group", g.name, fmt.Sprint("-quick=", o.quick), "-sizes=" + o.growth}
	if g.needs == ownNetwork && runtime.GOOS == "linux" {
		command = inOwnNetwork(command)
	}
	child := exec.CommandContext(ctx, command[0], command[1:]...)
	child.Stderr, child.SysProcAttr = os.Stderr, posix.OwnGroup()
	output, err := child.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := child.Start(); err != nil {
		return nil, err
	}
	defer posix.KillGroup(child.Process) // what a failed group leaves running would slow the next one
	for decoder := json.NewDecoder(output); err == nil; {
		var r result
		if err = decoder.Decode(&r); err == nil {
			results = append(results, r)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return results, errors.Join(err, child.Wait(), context.Cause(ctx))
}

// startChild runs this program with a configuration in an environment variable, by which main selects its role. It ends with the group.
func (b *bench) startChild(variable string, config any) *os.Process {
	setting, err := json.Marshal(config)
	b.check(err)
	self, err := os.Executable()
	b.check(err)
	child := exec.CommandContext(b.Context(), self)
	child.Env, child.Stderr = append(os.Environ(), variable+"="+string(setting)), os.Stderr
	_, err = child.StdinPipe()
	b.check(err)
	b.check(child.Start())
	b.Cleanup(func() { _ = child.Wait() })
	return child.Process
}

// inOwnNetwork wraps a command in a network namespace. Segmentation offload is off there, so that the interface counts each TCP segment.
func inOwnNetwork(command []string) []string {
	const script = `ip link set lo up mtu 1500 gso_max_segs 1 && exec "$@"`
	return append([]string{"unshare", "--map-root-user", "--net", "sh", "-c", script, "sh"}, command...)
}
