package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/nekton-go/nekton/bench/either"
)

const idleProcesses = 12

// A process runs one member of a cluster.
type process struct {
	*exec.Cmd
	addr   string
	input  io.Closer
	output io.Reader
}

// A footprint is what a process has used so far.
type footprint struct {
	cpu      float64 // seconds
	rss      float64 // bytes
	switches float64 // voluntary context switches
}

// startProcess returns when the process has printed its address. It ends when its input does, so it cannot outlive this one.
func (b *bench) startProcess(command *exec.Cmd) (p process) {
	p.Cmd = command
	p.Stderr = os.Stderr
	var err error
	p.input, err = p.StdinPipe()
	b.check(err)
	p.output, err = p.StdoutPipe()
	b.check(err)
	b.check(p.Start())
	_, err = fmt.Fscan(p.output, &p.addr)
	b.check(err)
	return p
}

// startProcesses starts a cluster of one of the programs in the directory idle, which link only one library each.
func (b *bench) startProcesses(program string) (all []process) {
	var addrs []string
	for i := range idleProcesses {
		p := b.startProcess(exec.Command(program, append([]string{name(i)}, addrs...)...))
		addrs = append(addrs, p.addr)
		all = append(all, p)
	}
	return all
}

// stopProcesses ends a cluster, and checks that it was complete.
func (b *bench) stopProcesses(all []process) {
	for i, p := range all {
		b.check(p.input.Close())
		var members int
		_, err := fmt.Fscan(p.output, &members)
		b.check(err)
		b.check(p.Wait())
		if running := len(all) - i; members < running {
			b.Fatalf("%s lists %d of %d members", p.Path, members, running)
		}
	}
}

// meanFootprint returns the mean of the processes' footprints.
func (b *bench) meanFootprint(all []process) (mean footprint) {
	count := float64(len(all))
	for _, p := range all {
		dir := fmt.Sprint("/proc/", p.Process.Pid)
		threads, err := filepath.Glob(dir + "/task/*")
		b.check(err)
		for _, thread := range threads {
			mean.cpu += b.numberAfter(thread+"/schedstat", "") / 1e9 / count // the file stat counts only in steps of 10 ms
			mean.switches += b.numberAfter(thread+"/status", "\nvoluntary_ctxt_switches:") / count
		}
		mean.rss += b.numberAfter(dir+"/status", "VmRSS:") * 1024 / count
	}
	return mean
}

// numberAfter returns the number that follows a label in a file.
func (b *bench) numberAfter(file, label string) (number float64) {
	text, err := os.ReadFile(file)
	b.check(err)
	_, rest, _ := strings.Cut(string(text), label)
	_, err = fmt.Sscan(rest, &number)
	b.check(err)
	return number
}

// processRows runs a cluster of each library at the same time, so that other load on the machine affects them alike.
func (b *bench) processRows() {
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		b.Skip("this group needs Linux: ", err)
	}
	dir := b.buildIdlePrograms()
	var clusters [2][]process
	for i, library := range either.Libraries {
		clusters[i] = b.startProcesses(filepath.Join(dir, library))
	}
	measure := func() [2]footprint { return [2]footprint{b.meanFootprint(clusters[0]), b.meanFootprint(clusters[1])} }
	time.Sleep(b.size.window) // until the joins have been gossiped
	span := 3 * b.size.window
	before := measure()
	time.Sleep(span)
	after := measure()
	for _, all := range clusters {
		b.stopProcesses(all)
	}
	what := fmt.Sprintf("An idle process among %d: ", idleProcesses)
	b.figure(what+"CPU time per second", duration, func(i int) float64 { return (after[i].cpu - before[i].cpu) / span.Seconds() })
	b.figure(what+"RSS", bytes, func(i int) float64 { return after[i].rss })
}
