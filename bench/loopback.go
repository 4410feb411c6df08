package main

import (
	"encoding/json"
	"io"
	"os"
	"slices"
	"time"
)

// memberEnv holds the memberConfig of a child process that runs one member.
const memberEnv = "BENCH_MEMBER"

type memberConfig struct {
	Library    int // an index of kinds
	Name, Seed string
}

// runMember runs a member until the process is killed, or its input ends.
func runMember(setting string) error {
	var c memberConfig
	if err := json.Unmarshal([]byte(setting), &c); err != nil {
		return err
	}
	if _, _, err := kinds[c.Library](c.Name, nil, c.Seed); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

// loopbackRows repeats two of the convergence rows on real sockets.
func (b *bench) loopbackRows() {
	lives := [2]life{b.liveOnLoopback(0), b.liveOnLoopback(1)}
	b.times("Loopback: all member lists show a process crash", func(i int) []float64 { return lives[i].deaths })
	b.times("Loopback: one metadata change reaches every node", func(i int) []float64 { return lives[i].values })
}

// liveOnLoopback times single changes. One member then leaves, and child processes take its place in turn, so that they can be killed.
func (b *bench) liveOnLoopback(library int) (l life) {
	all, seed := b.startOnLoopback(kinds[library])
	defer stopAll(all)
	settle := func(members []peer) {
		until(b.T, time.Now(), members, func(m peer) bool { return m.known() == b.size.members })
		time.Sleep(b.size.window / 3) // until the gossip about the joins has ended
		pause()
	}
	settle(all)
	l.values = changeOneByOne(b.T, all)

	all[1].leave()
	survivors := slices.Delete(slices.Clone(all), 1, 2)
	for run := range b.size.realRuns {
		victim := name(b.size.members + run)
		process := b.startChild(memberEnv, memberConfig{library, victim, seed})
		until(b.T, time.Now(), survivors, func(m peer) bool { return m.lists(victim) })
		settle(survivors)
		began := time.Now()
		b.check(process.Kill())
		l.deaths = append(l.deaths, until(b.T, began, survivors, func(m peer) bool { return !m.lists(victim) }))
	}
	b.check(nil)
	return l
}

// startOnLoopback starts the members of a cluster in this process, and returns them with the address of the first.
func (b *bench) startOnLoopback(start kind) (all []peer, seed string) {
	for i := range b.size.members {
		m, addr, err := start(name(i), nil, seed)
		b.check(err)
		if all = append(all, m); i == 0 {
			seed = addr
		}
	}
	return all, seed
}

func stopAll(all []peer) {
	for _, m := range all {
		m.stop()
	}
}
