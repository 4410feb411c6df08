package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// A cluster is the processes of one system.
type cluster struct {
	system  string
	dir     string
	hosts   []string
	nodes   [size]*process
	servers [size]*process // of etcd
	started time.Time      // when its latest process was
	history history
	done    chan report // of jobs
}

// The ports are below the ephemeral range, so that no connection takes one while its process restarts.
const (
	port     = ":23790"
	peerPort = ":23791" // between etcd servers
)

// newCluster chooses loopback addresses at random, so that several benchmarks can run at once.
func newCluster(system, dir string) *cluster {
	c := &cluster{system: system, dir: dir, done: make(chan report, size)}
	subnet := fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(255))
	for i := range size {
		c.hosts = append(c.hosts, fmt.Sprint(subnet, i+1))
	}
	return c
}

func hasLocks(system string) bool { return system != "raft" }

// settle waits until the quiet period of the latest process is over, and then for a random phase of the renewals.
func (c *cluster) settle() {
	time.Sleep(time.Until(c.started.Add(lease.MaxTerm + time.Second)))
	time.Sleep(rand.N(ttl / 3))
}

// start starts an application process, and its etcd server if that is needed and not running.
func (c *cluster) start(i int) error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	c.started = time.Now()
	config := nodeConfig{System: c.system, Index: i, Path: filepath.Join(c.dir, fmt.Sprint(c.system, i))}
	for _, host := range c.hosts {
		config.Addrs = append(config.Addrs, host+port)
	}
	if c.system == "etcd" && !c.servers[i].isRunning() {
		if err := c.startServer(i, config.Path); err != nil {
			return err
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	text, _ := json.Marshal(config) // it can always be encoded
	cmd := exec.Command(self, "-node", string(text))
	cmd.Stderr = os.Stderr
	c.nodes[i], err = startProcess(cmd, func(r report) {
		switch r.Event {
		case elected:
			c.history.begin(i, r.At)
		case resigned:
			c.history.end(i, r.At)
		case jobDone:
			c.done <- r
		}
	})
	return err
}

func (c *cluster) startServer(i int, dir string) (err error) {
	var members []string
	for _, host := range c.hosts {
		members = append(members, host+"=http://"+host+peerPort)
	}
	url := "http://" + c.hosts[i]
	cmd := exec.Command("etcd",
		"--name="+c.hosts[i],
		"--data-dir="+dir,
		"--initial-cluster="+strings.Join(members, ","),
		"--listen-peer-urls="+url+peerPort,
		"--initial-advertise-peer-urls="+url+peerPort,
		"--listen-client-urls="+url+port,
		"--advertise-client-urls="+url+port)
	c.servers[i], err = startProcess(cmd, func(report) {})
	return err
}

// stopAll stops all application processes at once, and then all servers.
func (c *cluster) stopAll(s syscall.Signal) {
	for _, processes := range [][size]*process{c.nodes, c.servers} {
		var stopping sync.WaitGroup
		for _, p := range processes {
			stopping.Go(func() { p.stop(s) })
		}
		stopping.Wait()
	}
}

func (c *cluster) kill() { c.stopAll(syscall.SIGKILL) }

// order gives a job to the first nodes, and combines their results.
func (c *cluster) order(job string, nodes int) (total tally, err error) {
	for _, p := range c.nodes[:nodes] {
		if _, err := fmt.Fprintln(p.input, job); err != nil {
			return tally{}, err
		}
	}
	for range nodes {
		select {
		case r := <-c.done:
			if r.Error != "" {
				return tally{}, errors.New(r.Error)
			}
			total.add(r.Tally)
		case <-time.After(time.Minute):
			return tally{}, fmt.Errorf("the job %q takes more than a minute", job)
		}
	}
	return total, nil
}

// cpuTime returns the CPU time of the running processes.
func (c *cluster) cpuTime() (sum time.Duration, err error) {
	for _, p := range slices.Concat(c.nodes[:], c.servers[:]) {
		if !p.isRunning() {
			continue
		}
		used, err := p.cpuTime()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
