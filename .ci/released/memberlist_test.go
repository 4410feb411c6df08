package released

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	today "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
	released "released.invalid/nekton/memberlist"
)

// peers are nodes of module memberlist of both releases, on memberlist's wire, in memory and in virtual time.
type peers struct {
	*testing.T
	network *transport.Network
	nodes   map[string]*peer // those that run, by name
	started int
	log     *journal
}

// A peer is such a node, with its program.
type peer struct {
	library
	keys
	name string

	mu    sync.Mutex
	meta  string
	heard map[string]bool
}

// A library is a Memberlist, and keys are a Keyring.
type (
	library interface {
		Join([]string) (int, error)
		LocalNode() *today.Node
		Members() []*today.Node
		UpdateNode(time.Duration) error
		SendBestEffort(*today.Node, []byte) error
		SendReliable(*today.Node, []byte) error
		Leave(time.Duration) error
		Shutdown() error
	}
	keys interface {
		AddKey([]byte) error
		UseKey([]byte) error
		RemoveKey([]byte) error
	}
)

// A releasedMemberlist is a library with today's types.
type releasedMemberlist struct{ *released.Memberlist }

func (m releasedMemberlist) LocalNode() *today.Node { return as[*today.Node](m.Memberlist.LocalNode()) }
func (m releasedMemberlist) Members() []*today.Node { return as[[]*today.Node](m.Memberlist.Members()) }

func (m releasedMemberlist) SendBestEffort(to *today.Node, b []byte) error {
	return m.Memberlist.SendBestEffort(as[*released.Node](to), b)
}

func (m releasedMemberlist) SendReliable(to *today.Node, b []byte) error {
	return m.Memberlist.SendReliable(as[*released.Node](to), b)
}

// playMemberlist is play for module memberlist. No node may warn of anything.
func playMemberlist(t *testing.T, test func(*peers)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &peers{T: t, network: transport.NewNetwork(), nodes: map[string]*peer{}, log: newJournal(t)}
		defer func() {
			for _, p := range c.nodes {
				_ = p.Shutdown()
			}
		}()
		test(c)
	})
}

// start starts a node of either release, which joins those that run.
func (c *peers) start(r release, name string) *peer {
	c.Helper()
	c.started++
	p := &peer{name: name, meta: "of " + name, heard: map[string]bool{}}
	socket, err := c.network.Listen(fmt.Sprintf("10.0.0.%d:7946", c.started))
	if err != nil {
		c.Fatal(err)
	}
	if r == old {
		ring, _ := released.NewKeyring(nil, firstKey)
		cfg := released.DefaultLANConfig()
		cfg.Name, cfg.Delegate, cfg.Keyring, cfg.LogOutput = name, p, ring, c.log
		cfg.Transport = newHost(socket, func(b []byte, from net.Addr) *released.Packet { return &released.Packet{Buf: b, From: from} })
		var m *released.Memberlist
		m, err = released.Create(cfg)
		p.library, p.keys = releasedMemberlist{m}, ring
	} else {
		ring, _ := today.NewKeyring(nil, firstKey)
		cfg := today.DefaultLANConfig()
		cfg.Name, cfg.Delegate, cfg.Keyring, cfg.LogOutput = name, p, ring, c.log
		cfg.Transport = newHost(socket, func(b []byte, from net.Addr) *today.Packet { return &today.Packet{Buf: b, From: from} })
		p.library, err = today.Create(cfg)
		p.keys = ring
	}
	for _, o := range c.nodes {
		if err == nil {
			_, err = p.Join([]string{o.LocalNode().Address()})
		}
	}
	if err != nil {
		c.Fatal(err)
	}
	c.nodes[name] = p
	return p
}

func (p *peer) NodeMeta(int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return []byte(p.meta)
}

func (p *peer) NotifyMsg(message []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heard[string(message)] = true
}

func (p *peer) GetBroadcasts(int, int) [][]byte       { return [][]byte{[]byte("gossip of " + p.name)} }
func (p *peer) LocalState(bool) []byte                { return []byte("state of " + p.name) }
func (p *peer) MergeRemoteState(state []byte, _ bool) { p.NotifyMsg(state) }

// hears reports whether the program of a node has got a message.
func (p *peer) hears(message string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.heard[message]
}

// setMeta changes what a node says about itself.
func (p *peer) setMeta(meta string) error {
	p.mu.Lock()
	p.meta = meta
	p.mu.Unlock()
	return p.UpdateNode(time.Minute)
}

// agree waits until each node lists those that run and no others, with what they say about themselves.
func (c *peers) agree() {
	c.Helper()
	until(c, "all nodes list each other", func() (missing string) {
		for _, p := range c.nodes {
			list := p.Members()
			for _, m := range list {
				if o := c.nodes[m.Name]; o == nil || o.meta != string(m.Meta) || len(list) != len(c.nodes) {
					return fmt.Sprintf("%s lists %v, and %q of %s", p.name, list, m.Meta, m.Name)
				}
			}
		}
		return ""
	})
}

// crash ends a node without a word.
func (c *peers) crash(p *peer) {
	c.log.crash(p.name, true)
	delete(c.nodes, p.name)
	_ = p.Shutdown()
}

// leave ends a node that says so to the others.
func (c *peers) leave(p *peer) {
	c.Helper()
	delete(c.nodes, p.name)
	if err := errors.Join(p.Leave(time.Minute), p.Shutdown()); err != nil {
		c.Error(err)
	}
}

func TestMemberlistsOfBothReleasesAreOneCluster(t *testing.T) {
	playMemberlist(t, func(c *peers) {
		var nodes []*peer
		for i := range 6 {
			nodes = append(nodes, c.start([]release{old, current}[i%2], fmt.Sprint("n", i)))
		}
		c.agree()
		for _, p := range nodes {
			if err := p.setMeta("changed " + p.name); err != nil {
				c.Error(err)
			}
			for _, to := range nodes {
				err := p.SendBestEffort(to.LocalNode(), []byte("packet of "+p.name))
				if err = errors.Join(err, p.SendReliable(to.LocalNode(), []byte("stream of "+p.name))); err != nil {
					c.Error(err)
				}
			}
		}
		c.agree()
		until(c, "all hear each other", func() string {
			for _, p := range nodes {
				for _, to := range nodes {
					for _, what := range []string{"packet", "stream", "gossip", "state"} {
						if p != to && !to.hears(what+" of "+p.name) {
							return fmt.Sprintf("%s lacks the %s of %s", to.name, what, p.name)
						}
					}
				}
			}
			return ""
		})

		for _, change := range []func(keys) error{
			func(k keys) error { return k.AddKey(secondKey) },
			func(k keys) error { return k.UseKey(secondKey) },
			func(k keys) error { return k.RemoveKey(firstKey) },
		} {
			for _, p := range nodes {
				if err := change(p); err != nil {
					c.Error(err)
				}
				time.Sleep(10 * time.Second)
			}
		}

		for _, p := range nodes[:2] {
			c.leave(p)
			c.agree()
		}
		for _, p := range nodes[2:4] {
			c.crash(p)
			c.agree()
		}
		time.Sleep(10 * time.Minute)
		c.agree()
	})
}

func TestMemberlistsAreReplacedOneByOne(t *testing.T) {
	playMemberlist(t, func(c *peers) {
		for i := range 4 {
			c.start(old, fmt.Sprint("n", i))
		}
		c.agree()
		for _, r := range []release{current, old} {
			for i := range 4 {
				c.leave(c.nodes[fmt.Sprint("n", i)])
				c.start(r, fmt.Sprint("n", i))
				c.agree()
			}
			time.Sleep(10 * time.Minute)
		}
	})
}
