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

// A Program is what runs on each host of a [Cluster]: a [nekton.Node], or a struct of yours that embeds one.
type Program interface {
	Members() []nekton.Member
	Close() error
}

// A Cluster runs a program on several hosts of a [Network]. It belongs to one goroutine of a test.
type Cluster[P Program] struct {
	Network
	t       testing.TB
	start   func(nekton.Config) (P, error)
	names   []string
	running map[string]process[P]
	ending  sync.WaitGroup // processes that have crashed
}

type process[P Program] struct {
	program P
	host    *host
}

// NewCluster starts a program on hosts of these names, and closes all when the test ends. The program gets a Config that has its
// Name and its Network, and all hosts as Join and Voters. It adds what it needs, and starts its node. [nekton.Start] is such a program,
// too.
func NewCluster[P Program](t testing.TB, start func(nekton.Config) (P, error), names ...string) *Cluster[P] {
	t.Helper()
	c := &Cluster[P]{t: t, start: start, names: names, running: map[string]process[P]{}}
	t.Cleanup(c.end)
	for _, name := range names {
		c.Start(name)
	}
	return c
}

// Start starts the program on a host. It may have run there before, and crashed, or the host may be new.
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

// Crash ends the program on a host, as if it were killed: its connections break, and nothing that it still does gets out. Then
// its Close is called, in the background, to end its goroutines.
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
		_ = p.program.Close() // nobody hears that it leaves
	}()
}

// Running returns the programs that run, by the names of their hosts.
func (c *Cluster[P]) Running() map[string]P {
	running := make(map[string]P, len(c.running))
	for name, p := range c.running {
		running[name] = p.program
	}
	return running
}

// Connected returns the hosts whose programs run and reach each other at the moment. If a cut makes several groups, these are the
// largest. So a law can say what has to work while there are enough of them.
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

// WaitAgreed waits until each program lists all that run, and nobody else. The test fails if that takes more than five minutes.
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

// differs names a program whose list is wrong.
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

// end closes everything.
func (c *Cluster[P]) end() {
	c.repair()
	for _, p := range c.running {
		_ = p.program.Close()
	}
	c.ending.Wait()
}

// repair ends all faults of the network.
func (c *Cluster[P]) repair() {
	c.Pause()
	c.Split()
	c.Lose(0)
}
