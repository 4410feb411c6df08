package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/nekton-go/nekton/bench/either"
)

// linkedGroups are not in the list of groups. They measure whichever library this program has been built with as memberlist.
func linkedGroups() map[string]func(*bench) {
	return map[string]func(*bench){
		"linked":           (*bench).measureLinked,
		"linked-partition": (*bench).measureLinkedPartition,
		"linked-crash":     (*bench).measureLinkedCrash,
	}
}

// runLinked builds this program with memberlist and with the drop-in, so that the same code drives both. It runs one of the linkedGroups
// in each, with further environment variables, and returns their figures.
func runLinked[F any](b *bench, group string, env ...string) (figures [2]F) {
	programs, err := either.Build(b.TempDir(), ".")
	b.check(err)
	for i, program := range programs {
		child := exec.Command(program, "-group", group, fmt.Sprint("-quick=", b.quick))
		child.Env, child.Stderr = append(os.Environ(), env...), os.Stderr
		output, err := child.Output()
		b.check(err)
		b.check(json.Unmarshal(output, &figures[i]))
	}
	return figures
}

type linkedFigures struct {
	Crash, HostFailure, Change, IdleBytes float64
	LateAckBytes                          float64
	Steady                                steadyFigures
}

func (b *bench) measureLinked() {
	var l life
	b.virtual(func(t *testing.T) { l.live(t, kinds[0], b.size.members) })
	steady := b.measureSteady(kinds[0], b.wholeCycle())
	lateAcks := b.lateAckBytes(kinds[0])
	b.check(b.out.Encode(linkedFigures{median(l.deaths), median(l.losses), median(l.values), median(l.bytes), lateAcks, steady}))
}

func (b *bench) dropInRows() {
	f := runLinked[linkedFigures](b, "linked")
	b.figure("Drop-in: all member lists show a process crash", duration, func(i int) float64 { return f[i].Crash })
	b.figure("Drop-in: all member lists show a host failure", duration, func(i int) float64 { return f[i].HostFailure })
	b.figure("Drop-in: one metadata change reaches every node", duration, func(i int) float64 { return f[i].Change })
	b.figure("Drop-in, idle: bytes per node and second", bytes, func(i int) float64 { return f[i].IdleBytes })
	b.figure("Drop-in, 12 idle members, round trips of 2 s: bytes per node and second", bytes,
		func(i int) float64 { return f[i].LateAckBytes })
	b.allSteadyRows("Drop-in, 1 change/s: ", [2]steadyFigures{f[0].Steady, f[1].Steady})
	b.figure("Drop-in, 1 change/s: TCP connections per node and second", plain, func(i int) float64 { return f[i].Steady.Dials })
}

func (b *bench) measureLinkedCrash() { b.check(b.out.Encode(b.liveOnLoopback(0).deaths)) }

// dropInCrashRows needs real sockets, because fast crash detection stays off on a custom transport.
func (b *bench) dropInCrashRows() {
	deaths := runLinked[[]float64](b, "linked-crash", "NEKTON_FAST_CRASH_DETECTION=1")
	b.times("Drop-in with `NEKTON_FAST_CRASH_DETECTION=1`, loopback: all member lists show a process crash",
		func(i int) []float64 { return deaths[i] })
}

const (
	partitionMembers = 12
	partitionTime    = 5 * time.Minute
)

func (b *bench) measureLinkedPartition() {
	var listed []float64
	for range b.size.runs {
		b.virtual(func(t *testing.T) { listed = append(listed, listedAfterPartition(t)) })
	}
	b.check(b.out.Encode(median(listed)))
}

// listedAfterPartition splits a cluster into halves for a while, and returns the share of the members that a node lists a minute later. The
// application does not call Join again.
func listedAfterPartition(t *testing.T) float64 {
	c := newCluster(t, kinds[0], partitionMembers)
	defer c.stop()
	var half []string
	for i := range partitionMembers / 2 {
		half = append(half, name(i))
	}

	c.Split(half)
	time.Sleep(partitionTime)
	c.Heal()
	time.Sleep(time.Minute)

	listed := 0
	for _, m := range c.all {
		listed += m.known()
	}
	return float64(listed) / (partitionMembers * partitionMembers)
}

func (b *bench) dropInPartitionRows() {
	listed := runLinked[float64](b, "linked-partition")
	what := fmt.Sprintf("Drop-in, %d members, a minute after a partition of %.0f min: ", partitionMembers, partitionTime.Minutes())
	b.share(what+"members that a node lists", func(i int) float64 { return listed[i] })
}
