package main

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// A crowd is what it takes on loopback until all know all, if all start at once.
type crowd struct {
	took []float64 // seconds
	lost int64     // of large questions that are asked at once
}

// impatience is how long we wait for that. Neither library always needs less. Seconds.
const impatience = 40

// orNever returns a number of seconds, or infinity if the wait was given up.
func orNever(took float64) float64 {
	if took > impatience {
		return math.Inf(1)
	}
	return took
}

// measureCrowds measures both libraries in turns, while other processes want the processors, too.
func measureCrowds(size sizes) (crowds [2]crowd, err error) {
	for range size.busy {
		busy := exec.Command("sh", "-c", "while :; do :; done")
		if err := busy.Start(); err != nil {
			return crowds, err
		}
		defer func() {
			_ = busy.Process.Kill()
			_ = busy.Wait()
		}()
	}
	for range size.realRuns {
		for i, start := range kinds {
			if err := crowds[i].gather(start, size.members); err != nil {
				return crowds, err
			}
		}
		for i, ask := range [2]func(int) (int64, error){sendMany, askMany} {
			lost, err := ask(64)
			if crowds[i].lost += lost; err != nil {
				return crowds, err
			}
		}
	}
	return crowds, nil
}

func (c *crowd) gather(start kind, members int) error {
	all, errs := make([]peer, members), make([]error, members)
	first, seed, err := start("node-0", nil, "")
	if err != nil {
		return err
	}
	all[0] = first
	defer func() {
		for _, m := range all {
			if m != nil {
				m.stop()
			}
		}
	}()
	began := time.Now()
	var starting sync.WaitGroup
	for i := 1; i < members; i++ {
		starting.Go(func() { all[i], _, errs[i] = start(fmt.Sprint("node-", i), nil, seed) })
	}
	starting.Wait()
	took := 0.0
	for took <= impatience && slices.ContainsFunc(all, func(m peer) bool { return m.known() != members }) {
		time.Sleep(5 * time.Millisecond)
		took = time.Since(began).Seconds()
	}
	if errors.Join(errs...) != nil { // a node has not joined at all
		took = math.Inf(1)
	}
	c.took = append(c.took, orNever(took))
	return nil
}

func (b *bench) crowdRows() {
	crowds, err := measureCrowds(b.size)
	b.check(err)
	b.times("Mass start on loopback, beside {busy} busy processes", func(i int) []float64 { return crowds[i].took })
	b.figure("Requests lost beside {busy} busy processes, 64 concurrent of 1 MB", plain,
		func(i int) float64 { return float64(crowds[i].lost) })
}
