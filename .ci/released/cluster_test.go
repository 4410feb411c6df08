package released

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	today "github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	released "released.invalid/nekton"
)

// A cluster has nodes of both releases, on one network in memory and in virtual time.
type cluster struct {
	*testing.T
	network nektontest.Network
	nodes   map[string]*member // those that run, by name
	crashes int
	faulty  bool // the test disturbs the network or restarts nodes abruptly, so that live members may be suspected

	mu    sync.Mutex
	texts map[string]bool // that hear has returned
}

// A node has the methods that both releases have in common.
type node interface {
	Name() string
	Set(key string, value any) error
	Broadcast(topic string, body []byte) error
	Ask(ctx context.Context, name, topic string, body []byte) ([]byte, error)
	Delete(key string) error
	SetKeys(keys ...[]byte) error
	InMajority() bool
	Close() error
	Kill()
}

// A member is a node, and what it knows. Each release has types of its own for that, which are the same in JSON.
type member struct {
	node
	release
	knows  func() (members, stats any)
	handle func(topic string, f func(from string, body []byte) ([]byte, error))
}

// play runs a test in virtual time. At its end, no node may have refused anything, or suspected a living member.
func play(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, nodes: map[string]*member{}, texts: map[string]bool{}}
		defer func() {
			for _, n := range c.nodes {
				c.check(n)
				n.Kill()
			}
		}()
		test(c)
	})
}

// start starts a node of either release, which joins those that run.
func (c *cluster) start(r release, name string, keys ...[]byte) node {
	c.Helper()
	return c.startWith(r, today.Config{Name: name, Keys: keys}).node
}

// startWith is start with settings, of which it takes Name, Zone, Keys, Voters, Values and Network.
func (c *cluster) startWith(r release, cfg today.Config) *member {
	c.Helper()
	if r == old {
		c.released(released.Config{Name: cfg.Name, Zone: cfg.Zone, Keys: cfg.Keys, Voters: cfg.Voters, Values: cfg.Values, Network: cfg.Network})
	} else {
		c.today(cfg)
	}
	return c.nodes[cfg.Name]
}

// today starts a node of today with settings of its own.
func (c *cluster) today(cfg today.Config) *today.Node {
	c.Helper()
	if cfg.Network == nil {
		cfg.Network = c.network.Host(cfg.Name)
	}
	if cfg.Join == nil {
		cfg.Join = c.names()
	}
	cfg.Logger = c.logger(current)
	n, err := today.Start(cfg)
	if err != nil {
		c.Fatal(err)
	}
	c.add(&member{n, current, func() (any, any) { return n.Members(), n.Stats() }, func(topic string, f func(string, []byte) ([]byte, error)) {
		n.Handle(topic, func(m today.Message) ([]byte, error) { return f(m.From, m.Body) })
	}})
	return n
}

// released is today for a node of the released commit.
func (c *cluster) released(cfg released.Config) *released.Node {
	c.Helper()
	if cfg.Network == nil {
		cfg.Network = c.network.Host(cfg.Name)
	}
	cfg.Join, cfg.Logger = c.names(), c.logger(old)
	n, err := released.Start(cfg)
	if err != nil {
		c.Fatal(err)
	}
	c.add(&member{n, old, func() (any, any) { return n.Members(), n.Stats() }, func(topic string, f func(string, []byte) ([]byte, error)) {
		n.Handle(topic, func(m released.Message) ([]byte, error) { return f(m.From, m.Body) })
	}})
	return n
}

func (c *cluster) add(m *member) {
	m.handle("say", func(_ string, body []byte) ([]byte, error) { return c.hear(m, body), nil })
	c.nodes[m.Name()] = m
}

// bothWays runs a test twice, with the releases in either role.
func bothWays(t *testing.T, test func(c *cluster, first, second release)) {
	for _, roles := range [][2]release{{old, current}, {current, old}} {
		t.Run(string(roles[0])+" first", func(t *testing.T) { play(t, func(c *cluster) { test(c, roles[0], roles[1]) }) })
	}
}

func (c *cluster) names() []string { return slices.Sorted(maps.Keys(c.nodes)) }

func (c *cluster) logger(r release) *slog.Logger {
	return slog.New(slog.NewTextHandler(c.Output(), nil)).With("release", r)
}

// hear notes a message on the topic "say", and returns the answer.
func (c *cluster) hear(n node, body []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	text := fmt.Sprintf("%s hears %s", n.Name(), body)
	c.texts[text] = true
	return []byte(text)
}

// heard reports whether hear has returned that text.
func (c *cluster) heard(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.texts[text]
}

// crash ends a node without a word.
func (c *cluster) crash(n node) {
	c.crashes++
	c.remove(n)
	n.Kill()
}

// leave ends a node that says so to the others.
func (c *cluster) leave(n node) {
	c.Helper()
	c.remove(n)
	if err := n.Close(); err != nil {
		c.Error(err)
	}
}

func (c *cluster) remove(n node) {
	c.check(c.nodes[n.Name()])
	delete(c.nodes, n.Name())
}

// A view is what a node knows.
type view struct {
	Members []struct {
		Name, State string
		Values      map[string]any
	}
	Stats struct {
		Suspect, FalseAlarms, Failed int
		Refused                      map[string]int
	}
}

func (m *member) view() view {
	members, stats := m.knows()
	return as[view](map[string]any{"Members": members, "Stats": stats})
}

// check checks that a node has refused nothing, and suspected no living member.
func (c *cluster) check(m *member) {
	c.Helper()
	s := m.view().Stats
	if c.faulty {
		delete(s.Refused, "for another process") // a request that was meant for its predecessor
	}
	switch {
	case len(s.Refused) > 0:
		c.Errorf("%s, of %s release, has refused %v", m.Name(), m.release, s.Refused)
	case !c.faulty && (s.FalseAlarms > 0 || s.Failed > c.crashes):
		c.Errorf("%s, of %s release, has suspected %d living members, and seen %d crashes of %d",
			m.Name(), m.release, s.FalseAlarms, s.Failed, c.crashes)
	}
}

// agree waits until each node lists those that run and no others, all alive, with the values that they publish.
func (c *cluster) agree() {
	c.Helper()
	until(c, "all nodes list each other, with the same values", func() (missing string) {
		want, lists := map[string]any{}, map[string]map[string]any{}
		for name, n := range c.nodes {
			lists[name] = map[string]any{}
			for _, m := range n.view().Members {
				if lists[name][m.Name] = m.Values; m.State != "alive" {
					lists[name][m.Name] = m.State
				}
			}
			want[name] = lists[name][name]
		}
		for name, list := range lists {
			if !reflect.DeepEqual(list, want) {
				return fmt.Sprintf("%s lists %.1000v, want %.1000v", name, list, want)
			}
		}
		return ""
	})
}
