// Thousand starts 1,000 nodes on loopback in one process, one after another, and times how long a change and a crash take to reach all of
// them. It needs a limit of about 20,000 file descriptors.
//
//	go run ./thousand
//	go run ./thousand -nodes 100
package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

const (
	startInterval = 100 * time.Millisecond
	settleTime    = 5 * time.Second // before each trial, so that the gossip about the previous one has ended
	trials        = 3
	waitLimit     = 5 * time.Minute
)

func main() {
	log.SetFlags(0)
	size := flag.Int("nodes", 1000, "number of nodes")
	flag.Parse()
	if *size <= trials {
		log.Fatalf("-nodes is %d, want more than the %d that crash", *size, trials)
	}
	if err := measure(*size); err != nil {
		log.Fatal(err)
	}
}

// measure prints the figures. Its nodes end with the process.
func measure(size int) error {
	began := time.Now()
	nodes, err := start(size)
	if err != nil {
		return err
	}
	if err := await(nodes, func(n *nekton.Node) bool { return len(n.Members()) == size }); err != nil {
		return fmt.Errorf("form the cluster: %w", err)
	}
	fmt.Printf("%d nodes on loopback list each other %v after the first start\n", size, time.Since(began).Round(time.Second))

	err = timeTrials("a change reaches every node", func(trial int) error {
		writer := nodes[trial]
		if err := writer.Set("changed", true); err != nil {
			return err
		}
		return await(nodes, func(n *nekton.Node) bool {
			m, _ := n.Member(writer.Name())
			changed, _ := nekton.Get[bool](m, "changed") // it fails until the value has arrived
			return changed
		})
	})
	if err != nil {
		return err
	}
	return timeTrials("all member lists show a crash", func(int) error {
		victim := nodes[len(nodes)-1]
		nodes = nodes[:len(nodes)-1]
		victim.Kill()
		return await(nodes, func(n *nekton.Node) bool {
			m, isKnown := n.Member(victim.Name())
			return !isKnown || m.State == nekton.Failed
		})
	})
}

func start(size int) (nodes []*nekton.Node, err error) {
	config := nekton.Config{Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)}
	for i := range size {
		config.Name = fmt.Sprint("node-", i)
		n, err := nekton.Start(config)
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", config.Name, err)
		}
		if i == 0 {
			self, _ := n.Member(n.Name())
			config.Join = []string{self.Addr.String()}
		}
		nodes = append(nodes, n)
		time.Sleep(startInterval)
	}
	return nodes, nil
}

func timeTrials(label string, run func(trial int) error) error {
	var times []time.Duration
	for trial := range trials {
		time.Sleep(settleTime)
		began := time.Now()
		if err := run(trial); err != nil {
			return fmt.Errorf("wait until %s: %w", label, err)
		}
		times = append(times, time.Since(began).Round(time.Millisecond))
	}
	slices.Sort(times)
	fmt.Printf("%s in %v, the median of %v\n", label, times[trials/2], times)
	return nil
}

// await polls one node at a time, which leaves the processors to the cluster.
func await(nodes []*nekton.Node, holds func(*nekton.Node) bool) error {
	deadline := time.Now().Add(waitLimit)
	for _, n := range nodes {
		for !holds(n) {
			if time.Now().After(deadline) {
				return fmt.Errorf("%s is still behind after %v", n.Name(), waitLimit)
			}
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}
