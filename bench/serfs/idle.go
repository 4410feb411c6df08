package main

import (
	"fmt"
	"time"
)

// measureIdle runs the clusters of all variants side by side. An idle agent spends its CPU time on wake-ups, whose cost varies more from
// minute to minute than between the libraries.
func measureIdle(f []figures, size int, rest time.Duration) error {
	var clusters [][]*process
	for i := range f {
		processes, err := f[i].start(size)
		if err != nil {
			return err
		}
		defer endAll(processes)
		if _, err := all(processes, "join", processes[0].addr); err != nil {
			return err
		}
		if _, err := all(processes, "alive", size); err != nil {
			return err
		}
		clusters = append(clusters, processes)
	}
	time.Sleep(rest) // until the gossip about the joins has ended
	before, err := usageOf(clusters)
	if err != nil {
		return err
	}
	window := 3 * rest
	time.Sleep(window)
	after, err := usageOf(clusters)
	if err != nil {
		return err
	}
	units := window.Seconds() * float64(size)
	for i := range f {
		f[i].cpu = (after[i].cpu - before[i].cpu) / units
		f[i].garbage = (after[i].garbage - before[i].garbage) / units
	}
	return nil
}

// usage is CPU time in seconds, and allocated memory in bytes.
type usage struct{ cpu, garbage float64 }

// usageOf returns what the processes of each cluster have used so far.
func usageOf(clusters [][]*process) ([]usage, error) {
	totals := make([]usage, len(clusters))
	for i, processes := range clusters {
		answers, err := all(processes, "used")
		if err != nil {
			return nil, err
		}
		for _, answer := range answers {
			var u usage
			if _, err := fmt.Sscan(answer, &u.cpu, &u.garbage); err != nil {
				return nil, fmt.Errorf("read the usage %q: %w", answer, err)
			}
			totals[i].cpu += u.cpu
			totals[i].garbage += u.garbage
		}
	}
	return totals, nil
}
