package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton"
)

// A peer is one node of either library.
type peer interface {
	known() int             // living members, itself included
	lists(name string) bool // as living
	publish(value string)
	publishTags(values []string) // replaces the published value
	reads(of string) string
	watch(changed func(of, value string)) // calls changed with the new values of other members
	broadcast(body []byte) (accepted bool)
	listen(received func(body []byte)) // calls received once for each broadcast of another member
	failures() int                     // how often it has declared a member failed; memberlist counts those that have left too
	leave()
	stop()
}

// A kind starts members of one library. Without a host they have real sockets, on loopback. The address
// is where the member listens.
type kind func(name string, h *host, seed string) (m peer, addr string, err error)

var kinds = [2]kind{tunedMemberlist(func(*memberlist.Config) {}), startNekton(nekton.Timing{})}

type ours struct{ *nekton.Node }

func startNekton(timing nekton.Timing) kind {
	return tunedNekton(func(c *nekton.Config) { c.Timing = timing })
}

func tunedNekton(tune func(*nekton.Config)) kind {
	return func(name string, h *host, seed string) (peer, string, error) {
		c := nekton.Config{Name: name, Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)}
		if h != nil {
			c.Listen, c.Network = ":7946", h
		}
		if seed != "" {
			c.Join = []string{seed}
		}
		tune(&c)
		n, err := nekton.Start(c)
		if err != nil {
			return nil, "", err
		}
		self, _ := n.Member(name)
		return ours{n}, self.Addr.String(), nil
	}
}

func (o ours) lists(name string) bool {
	m, ok := o.Member(name)
	return ok && (m.State == nekton.Alive || m.State == nekton.Suspect)
}

func (o ours) known() int           { return len(o.Members()) }
func (o ours) failures() int        { return int(o.Stats().Failed) }
func (o ours) leave()               { o.stop() }
func (o ours) publish(value string) { _ = o.Set("key", value) } // it is within the limits
func (o ours) stop()                { _ = o.Close() }

func (o ours) publishTags(values []string) {
	o.publish(values[0])
	for i, value := range values[1:] {
		_ = o.Set(fmt.Sprint("tag", i), value) // it is within the limits
	}
}

func (o ours) reads(of string) string {
	m, _ := o.Member(of)
	value, _ := nekton.Get[string](m, "key")
	return value
}

func (o ours) watch(changed func(of, value string)) {
	go func() {
		for e := range o.Events(context.Background()) { // until the node is closed
			if value, err := nekton.Get[string](e.Member, "key"); err == nil && e.Member.Name != o.Name() {
				changed(e.Member.Name, value)
			}
		}
	}()
}

func (o ours) broadcast(body []byte) bool { return o.Broadcast("topic", body) == nil }

func (o ours) listen(received func([]byte)) {
	o.Handle("topic", func(m nekton.Message) ([]byte, error) { received(m.Body); return nil, nil })
}

// theirs publishes its metadata, and reads that of others.
type theirs struct {
	*memberlist.Memberlist
	messages atomic.Int64 // that have come
	gone     atomic.Int64 // members

	mu       sync.Mutex
	own      string
	values   map[string]string
	changed  func(of, value string)
	received func([]byte)
	seen     map[string]bool // broadcasts, by their first bytes
	queue    memberlist.TransmitLimitedQueue
}

func tunedMemberlist(tune func(*memberlist.Config)) kind {
	return func(name string, h *host, seed string) (peer, string, error) {
		c := memberlist.DefaultLANConfig()
		c.Name = name
		tune(c)
		return startMemberlist(c, h, seed)
	}
}

func startMemberlist(c *memberlist.Config, h *host, seed string) (peer, string, error) {
	m := &theirs{values: map[string]string{}, seen: map[string]bool{}}
	c.LogOutput, c.Delegate, c.Events = io.Discard, m, m
	c.BindAddr, c.BindPort, c.AdvertisePort = "127.0.0.1", 0, 0
	c.EnableCompression = c.EnableCompression && h != nil // on real sockets, memberlist is spared that work
	if h != nil {
		carrier, err := newCarrier(h)
		if err != nil {
			return nil, "", err
		}
		c.Transport = carrier
	}
	var err error
	if m.Memberlist, err = memberlist.Create(c); err != nil {
		return nil, "", err
	}
	if seed != "" {
		_, err = m.Join([]string{seed})
	}
	return m, m.LocalNode().Address(), err
}

func (m *theirs) known() int { return m.NumMembers() }
func (m *theirs) stop()      { _ = m.Shutdown() }

func (m *theirs) failures() int { return int(m.gone.Load()) }

func (m *theirs) leave() {
	_ = m.Leave(time.Second) // after that, the others detect a failure
	m.stop()
}

func (m *theirs) lists(name string) bool {
	return slices.ContainsFunc(m.Members(), func(n *memberlist.Node) bool { return n.Name == name })
}

func (m *theirs) publish(value string) {
	m.mu.Lock()
	m.own = value
	m.mu.Unlock()
	go func() { _ = m.UpdateNode(time.Minute) }() // it waits until the news is sent
}

// publishTags puts the same keys and values into one string.
func (m *theirs) publishTags(values []string) {
	meta := "key=" + values[0]
	for i, value := range values[1:] {
		meta += fmt.Sprintf(",tag%d=%s", i, value)
	}
	m.publish(meta)
}

func (m *theirs) reads(of string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values[of]
}

// NodeMeta is what memberlist publishes.
func (m *theirs) NodeMeta(int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return []byte(m.own)
}

// NotifyUpdate is called when others publish.
func (m *theirs) NotifyUpdate(n *memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.values[n.Name] = string(n.Meta)
	if m.changed != nil {
		m.changed(n.Name, string(n.Meta))
	}
}

func (m *theirs) watch(changed func(of, value string)) {
	self := m.LocalNode().Name
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changed = func(of, value string) {
		if of != self {
			changed(of, value)
		}
	}
}

func (m *theirs) listen(received func([]byte)) {
	members := m.NumMembers()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.received = received
	m.queue.NumNodes, m.queue.RetransmitMult = func() int { return members }, memberlist.DefaultLANConfig().RetransmitMult
}

// broadcast queues a message unless it is known. Each receiver does so too, as in serf.
func (m *theirs) broadcast(body []byte) (accepted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	id := string(body[:idSize])
	if m.seen[id] {
		return false
	}
	m.seen[id] = true
	m.queue.QueueBroadcast(rumor(slices.Clone(body)))
	return true
}

// NotifyMsg is called for each message, including duplicates.
func (m *theirs) NotifyMsg(body []byte) {
	m.messages.Add(1)
	m.mu.Lock()
	received := m.received
	m.mu.Unlock()
	if received != nil && m.broadcast(body) {
		received(body)
	}
}

// A rumor is a broadcast that supersedes no other.
type rumor []byte

func (rumor) Invalidates(memberlist.Broadcast) bool { return false }
func (r rumor) Message() []byte                     { return r }
func (rumor) Finished()                             {}
func (rumor) UniqueBroadcast()                      {}

func (m *theirs) NotifyJoin(*memberlist.Node)  {}
func (m *theirs) NotifyLeave(*memberlist.Node) { m.gone.Add(1) }
func (m *theirs) GetBroadcasts(overhead, limit int) [][]byte {
	return m.queue.GetBroadcasts(overhead, limit)
}
func (m *theirs) LocalState(bool) []byte        { return nil }
func (m *theirs) MergeRemoteState([]byte, bool) {}
