package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/nekton-go/nekton/bench/either"
)

// linkedGroup is not in the list of groups. It measures whichever library this program has been built with as memberlist.
const linkedGroup = "linked"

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

// dropInRows builds this program with memberlist and with the drop-in, so that the same code drives both.
func (b *bench) dropInRows() {
	programs, err := either.Build(b.TempDir(), ".")
	b.check(err)
	var f [2]linkedFigures
	for i, program := range programs {
		child := exec.Command(program, "-group", linkedGroup, fmt.Sprint("-quick=", b.quick))
		child.Stderr = os.Stderr
		output, err := child.Output()
		b.check(err)
		b.check(json.Unmarshal(output, &f[i]))
	}
	b.figure("Drop-in: all member lists show a process crash", duration, func(i int) float64 { return f[i].Crash })
	b.figure("Drop-in: all member lists show a host failure", duration, func(i int) float64 { return f[i].HostFailure })
	b.figure("Drop-in: one metadata change reaches every node", duration, func(i int) float64 { return f[i].Change })
	b.figure("Drop-in, idle: bytes per node and second", bytes, func(i int) float64 { return f[i].IdleBytes })
	b.figure("Drop-in, 12 idle members, round trips of 2 s: bytes per node and second", bytes,
		func(i int) float64 { return f[i].LateAckBytes })
	b.allSteadyRows("Drop-in, 1 change/s: ", [2]steadyFigures{f[0].Steady, f[1].Steady})
	b.figure("Drop-in, 1 change/s: TCP connections per node and second", plain, func(i int) float64 { return f[i].Steady.Dials })
}
