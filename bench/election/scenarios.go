package main

import (
	"errors"
	"slices"
	"syscall"
	"time"
)

// A scenario leaves all nodes of a cluster running.
type scenario struct {
	name    string
	measure func(*cluster) ([]figure, error)
}

// A figure is one sample. Its label completes the scenario's name to that of a row.
type figure struct {
	label string
	value float64
}

func seconds(d time.Duration) []figure      { return []figure{{", s", d.Seconds()}} }
func milliseconds(d time.Duration) []figure { return []figure{{", ms", 1000 * d.Seconds()}} }

const (
	handoverName = "Graceful handover"
	handovers    = 3 // in each run, because short times need more samples
)

func scenarios() []scenario {
	handover := scenario{handoverName, signalLeader(syscall.SIGTERM, milliseconds)}
	return slices.Concat([]scenario{
		{"Full restart", fullRestart},
		{"Rolling restart, 2 s apart", rollingRestart},
		{"Rolling restart with `Linger`", lingeringRestart},
		{"Leader killed", signalLeader(syscall.SIGKILL, seconds)},
		{"Leader paused", signalLeader(syscall.SIGSTOP, seconds)},
	}, slices.Repeat([]scenario{handover}, handovers), []scenario{
		{"One contended lock", contendedLock},
		{"1,000 locks at once", heldLocks},
	})
}

func coldStart(c *cluster) ([]figure, error) {
	began := time.Now()
	for i := range size {
		if err := c.start(i); err != nil {
			return nil, err
		}
	}
	leader, err := c.history.awaitLeader()
	return seconds(leader.from.Sub(began)), err
}

// fullRestart counts from when all processes have exited.
func fullRestart(c *cluster) ([]figure, error) {
	c.stopAll(syscall.SIGTERM)
	return coldStart(c)
}

func rollingRestart(c *cluster) ([]figure, error) {
	gap, _, err := restartInTurn(c, syscall.SIGTERM)
	return seconds(gap), err
}

func lingeringRestart(c *cluster) ([]figure, error) {
	gap, took, err := restartInTurn(c, lingerSignal)
	return append(seconds(gap), figure{": duration, s", took.Seconds()}), err
}

// restartInTurn returns the longest time without a leader, and the time from the first signal to the last start.
func restartInTurn(c *cluster, signal syscall.Signal) (gap, took time.Duration, err error) {
	began := time.Now()
	for i := range size {
		c.nodes[i].stop(signal)
		c.servers[i].stop(syscall.SIGTERM)
		if err := c.start(i); err != nil {
			return 0, 0, err
		}
		time.Sleep(2 * time.Second)
	}
	gap, err = c.history.longestGap(began)
	return gap, c.started.Sub(began), err
}

// signalLeader returns a scenario that signals the leading application process, and replaces it once another one leads.
func signalLeader(signal syscall.Signal, unit func(time.Duration) []figure) func(*cluster) ([]figure, error) {
	return func(c *cluster) ([]figure, error) {
		leader, err := c.history.awaitLeader()
		if err != nil {
			return nil, err
		}
		began := time.Now()
		p := c.nodes[leader.node]
		if signal == syscall.SIGTERM {
			p.stop(signal) // it reports the end of its term
		} else {
			p.signal(signal)
			c.history.end(leader.node, began)
		}
		gap, err := c.history.longestGap(began)
		p.stop(syscall.SIGKILL)
		return unit(gap), errors.Join(err, c.start(leader.node))
	}
}

func contendedLock(c *cluster) ([]figure, error) {
	if !hasLocks(c.system) {
		return nil, nil
	}
	began := time.Now()
	total, err := c.order(jobContend, size)
	return []figure{
		{": locks per second", float64(total.Locks) / time.Since(began).Seconds()},
		{": longest wait, s", total.LongestWait.Seconds()},
	}, err
}

func heldLocks(c *cluster) ([]figure, error) {
	if !hasLocks(c.system) {
		return nil, nil
	}
	total, err := c.order(jobHoldMany, 1)
	if err != nil {
		return nil, err
	}
	time.Sleep(ttl / 2) // for the gossip of the hints to end
	before, errBefore := c.cpuTime()
	time.Sleep(ttl)
	after, errAfter := c.cpuTime()
	_, err = c.order(jobReleaseMany, 1)
	return []figure{
		{": held within 10 s", float64(total.Locks)},
		{": cores to keep those", float64(after-before) / float64(ttl)},
	}, errors.Join(errBefore, errAfter, err)
}
