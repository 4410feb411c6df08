package nektontest

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// A Program is the application under test, which runs on each host of a [Cluster]: a [nekton.Node], or your own type that embeds
// one.
type Program interface {
	Members() []nekton.Member
	Close() error
}

// A Cluster runs an application on several hosts of a [Network]. It is not safe for concurrent use.
type Cluster[P Program] struct {
	Network
	t       testing.TB
	start   func(nekton.Config) (P, error)
	names   []string
	running map[string]process[P]
	ending  sync.WaitGroup // the Close calls of crashed processes
}

type process[P Program] struct {
	program P
	host    *host
}

// NewCluster starts the application on each named host, and closes all instances when the test ends. It calls start with a Config
// that has Name and Network set, all hosts in Join and Voters, and a Logger that discards its output. start adjusts the Config as
// needed, and starts its node. [nekton.Start] itself can be passed as start.
func NewCluster[P Program](t testing.TB, start func(nekton.Config) (P, error), names ...string) *Cluster[P] {
	t.Helper()
	c := &Cluster[P]{t: t, start: start, names: names, running: map[string]process[P]{}}
	t.Cleanup(c.end)
	for _, name := range names {
		c.Start(name)
	}
	return c
}

// Start starts the application on a new host, or restarts it on one where it has crashed. The test fails if it is already running
// there.
func (c *Cluster[P]) Start(name string) P {
	c.t.Helper()
	if _, runs := c.running[name]; runs {
		c.t.Fatalf("nektontest: %s is already running", name)
	}
	host := c.Host(name).(*host)
	program, err := c.start(nekton.Config{
		Name: name, Join: slices.Clone(c.names), Voters: slices.Clone(c.names), Network: host,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err != nil {
		c.t.Fatalf("nektontest: start %s: %v", name, err)
	}
	c.running[name] = process[P]{program, host}
	return program
}

// Crash simulates a process crash on a host: the application's connections are closed, and nothing that it sends afterward is
// delivered. Its Close method is then called in the background to stop its goroutines.
func (c *Cluster[P]) Crash(name string) {
	c.t.Helper()
	p, runs := c.running[name]
	if !runs {
		c.t.Fatalf("nektontest: %s is not running", name)
	}
	delete(c.running, name)
	p.host.crash()
	c.ending.Add(1)
	go func() {
		defer c.ending.Done()
		_ = p.program.Close() // its leave message is not delivered
	}()
}

// Running returns the running instances of the application by host name.
func (c *Cluster[P]) Running() map[string]P {
	running := make(map[string]P, len(c.running))
	for name, p := range c.running {
		running[name] = p.program
	}
	return running
}

// Connected returns the largest group of hosts that are running, are not paused, and can reach each other. An invariant can use it
// to require availability while enough hosts are connected.
func (c *Cluster[P]) Connected() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	groups, largest := map[int][]string{}, []string{}
	for _, name := range slices.Sorted(maps.Keys(c.running)) {
		if c.paused[name] == nil {
			g := c.group[name]
			groups[g] = append(groups[g], name)
			if len(groups[g]) > len(largest) {
				largest = groups[g]
			}
		}
	}
	return largest
}

// WaitAgreed waits until membership has converged: every instance lists exactly the running hosts. The test fails if that takes
// more than five minutes.
func (c *Cluster[P]) WaitAgreed() {
	c.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		differs := c.differs()
		if differs == "" {
			return
		}
		if time.Since(began) > 5*time.Minute {
			c.t.Fatal("nektontest: membership did not converge within five minutes: ", differs)
		}
	}
}

// differs describes an instance whose membership list is wrong, or returns "" if there is none.
func (c *Cluster[P]) differs() string {
	want := slices.Sorted(maps.Keys(c.running))
	for _, name := range want {
		got := []string{}
		for _, m := range c.running[name].program.Members() {
			got = append(got, m.Name)
		}
		if !slices.Equal(got, want) {
			return fmt.Sprintf("%s lists %v, want %v", name, got, want)
		}
	}
	return ""
}

// end heals the network, and closes all instances.
func (c *Cluster[P]) end() {
	c.Heal()
	for _, p := range c.running {
		_ = p.program.Close()
	}
	c.ending.Wait()
}
