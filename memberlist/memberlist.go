package memberlist

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// A Memberlist is a node, and what it knows about the others. Its methods may be called concurrently, and
// by delegates.
type Memberlist struct {
	config    *Config
	engine    *engine.Engine
	log       *slog.Logger
	lines     logs.Queue // before the Logger of config
	calls     *calls
	reliable  chan struct{} // one for each KiB of messages from streams that wait
	receiving sync.Mutex    // held while one of them waits for room
	began     time.Time

	mu     sync.Mutex // guards what follows
	core   *swim.Core
	rivals map[netip.AddrPort]time.Duration // when the ConflictDelegate was told of them

	left  atomic.Bool
	end   sync.Once
	gone  chan struct{} // closed when Leave has returned
	ended chan struct{} // closed by Shutdown
	group sync.WaitGroup
}

// Create starts a node that knows nobody else. Others can join it from now on.
func Create(conf *Config) (*Memberlist, error) {
	if err := conf.complete(); err != nil {
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	logger := conf.Logger
	if logger == nil {
		logger = log.New(cmp.Or[io.Writer](conf.LogOutput, os.Stderr), "", log.LstdFlags)
	}
	ended := make(chan struct{})
	m := &Memberlist{config: conf, calls: newCalls(ended), reliable: make(chan struct{}, maxWaiting>>10), began: time.Now(),
		gone: make(chan struct{}), ended: ended, rivals: map[netip.AddrPort]time.Duration{}}
	m.log = m.lines.Before(slog.New(lines{to: logger}))
	defer m.lines.Flush(time.Second)
	for _, field := range conf.withoutEffect() {
		m.log.Warn("a field of Config has no effect, see its documentation", "field", field)
	}
	for _, doubt := range conf.doubts() {
		m.log.Warn(doubt)
	}
	if err := m.start(); err != nil {
		return nil, fmt.Errorf("memberlist: %w", err)
	}
	tell := func() {
		m.calls.run(func(dropped int) { m.log.Warn("messages were dropped: the delegate is too slow", "dropped", dropped) })
	}
	for _, f := range []func(){tell, m.measure, m.selectNodes, m.talk, m.warn} {
		m.group.Add(1)
		go func() { defer m.group.Done(); f() }()
	}
	m.calls.wait()
	return m, nil
}

// start starts the engine.
func (m *Memberlist) start() error {
	c := m.config
	layer, err := c.layer()
	if err != nil {
		return err
	}
	meta, err := m.meta()
	if err != nil {
		return err
	}
	n, err := node.New(node.Config{Name: c.Name, Protocol: c.protocol(layer.Overhead()), Meta: meta, Versions: c.versions()})
	if err != nil {
		return err
	}
	t, at, err := m.transport()
	if err != nil {
		return err
	}
	if isPublic(at.Addr().Unmap()) && !c.EncryptionEnabled() {
		m.log.Warn("the address of this node may be public, and nothing is encrypted", "addr", at)
	}
	cfg := engine.Config{
		Transport: t, Advertise: at, Layer: layer, Wire: wirev1.Wire{}, Networks: c.networks(), Logger: m.log, Lock: &m.mu,
		Streams: transport.StreamsConfig{Limits: transport.Limits{Stream: wirev1.MaxMessage, Timeout: c.TCPTimeout}},
		Follow:  m.follow, Answer: m.receive,
		Program: engine.Program{
			Unite: m.unite, Dials: m.dials, Exchanged: func(began time.Time) { m.since("pushPullNode", began) },
		},
	}
	if d := c.Delegate; d != nil {
		cfg.State, cfg.Fill = m.state, d.GetBroadcasts
		cfg.Merge = func(state []byte, join bool) {
			// The program hears first of the members that came with it, and of what they said before. But who joins may
			// want no old messages, and serf tells them by the state.
			if join {
				m.calls.wait()
			} else {
				m.calls.settle()
			}
			d.MergeRemoteState(state, join)
			m.met()
		}
	}
	if c.Alive != nil {
		cfg.Admit = m.admit
	}
	if c.Ping != nil {
		cfg.Payload = func() []byte { return c.Ping.AckPayload() } // which may change
	}
	carrier, own := t.(*carrier)
	if own {
		cfg.Send = carrier.send
	}
	m.engine = engine.New(n, cfg)
	m.mu.Lock()
	m.core = n.Core()
	m.mu.Unlock()
	m.engine.Run()
	if own {
		go carrier.deliver(m.engine)
	}
	return nil
}

// transport opens sockets, or takes those of the program. It returns where others reach us, too.
func (m *Memberlist) transport() (transport.Transport, netip.AddrPort, error) {
	c := m.config
	if c.Transport == nil {
		socket, err := listen(c.BindAddr, c.BindPort)
		if err != nil {
			return nil, netip.AddrPort{}, err
		}
		if c.BindPort == 0 {
			c.BindPort = int(socket.LocalAddr().Port())
			c.AdvertisePort = c.BindPort
		}
		at, err := advertise(socket, c.AdvertiseAddr, c.AdvertisePort)
		if err != nil {
			err = errors.Join(err, socket.Close())
		}
		return socket, at, err
	}
	ip, port, err := c.Transport.FinalAdvertiseAddr(c.AdvertiseAddr, c.AdvertisePort)
	if err != nil {
		return nil, netip.AddrPort{}, fmt.Errorf("where others reach this node: %w", err)
	}
	at := addrOf(&Node{Addr: ip, Port: uint16(port)})
	carrier := newCarrier(c.Transport, at)
	if len(ip) == net.IPv6len { // to memberlist, the two forms of an address of IPv4 are two addresses
		at = netip.AddrPortFrom(netip.AddrFrom16([16]byte(ip)), at.Port())
	}
	return carrier, at, nil
}

// dials reports whether a node may be pinged on a stream.
func (m *Memberlist) dials(name string) bool {
	c := m.config
	return (!c.DisableTcpPings || !m.lists(name)) && (c.DisableTcpPingsForNode == nil || !c.DisableTcpPingsForNode(name))
}

// lists reports whether a node is a member that lives.
func (m *Memberlist) lists(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.View().Get(name).State.Live()
}

// meta is what our Delegate says about us.
func (m *Memberlist) meta() ([]byte, error) {
	if m.config.Delegate == nil {
		return nil, nil
	}
	meta := m.config.Delegate.NodeMeta(MetaMaxSize)
	if len(meta) > MetaMaxSize {
		return nil, fmt.Errorf("NodeMeta has returned %d bytes, the limit is %d", len(meta), MetaMaxSize)
	}
	return bytes.Clone(meta), nil // the program may use its memory again
}

// state is what our Delegate sends with a table.
func (m *Memberlist) state(join bool) []byte {
	state := m.config.Delegate.LocalState(join)
	if len(state) > maxOnStream {
		m.log.Error("other members refuse what Delegate.LocalState has returned: it is too long", "bytes", len(state), "limit", maxOnStream)
	}
	return state
}

// Join compares tables with the nodes at some addresses, all at the same time, and so makes two clusters
// one. An address is "host", "host:port", or one of these after "name/". A host name may stand for many. It
// returns how many nodes have answered; the error is nil if one has.
func (m *Memberlist) Join(existing []string) (int, error) {
	var (
		group   sync.WaitGroup
		mu      sync.Mutex // guards the results
		success int
		errs    []error
	)
	note := func(addr string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			success++
			return
		}
		errs = append(errs, fmt.Errorf("failed to join %s: %w", addr, err))
		m.log.Debug("cannot join", "addr", addr, "error", err)
	}
	do := func(f func()) {
		group.Add(1)
		go func() { defer group.Done(); f() }()
	}
	if m.NumMembers() == 1 {
		m.calls.hold(true) // until the state of another node has come
		defer m.calls.hold(false)
	}
	for _, addr := range existing {
		do(func() {
			name, found, err := m.lookUp(addr)
			if err != nil {
				note(addr, err)
			}
			for _, at := range found {
				do(func() {
					err := explain(m.engine.Join(context.Background(), name, at))
					if note(at.String(), err); err == nil && at != addrOf(m.LocalNode()) {
						m.met() // the other node may have no state
					}
				})
			}
		})
	}
	group.Wait()
	m.lines.Flush(time.Second)
	m.calls.wait()
	if success > 0 {
		return success, nil
	}
	return 0, errors.Join(errs...)
}

// met lets messages through after we have joined others, and not just ourselves, as programs do that have one list for all nodes.
func (m *Memberlist) met() {
	if m.NumMembers() > 1 {
		m.calls.hold(false)
	}
}

// Members lists the members that are not gone, this node included.
func (m *Memberlist) Members() (nodes []*Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for o := range m.core.View().All() {
		if !o.State.Live() {
			break // the members that follow are gone, too
		}
		nodes = append(nodes, nodeOf(&o.Claim))
	}
	return nodes
}

// NumMembers is the number of Members.
func (m *Memberlist) NumMembers() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.View().Live()
}

// LocalNode is this node.
func (m *Memberlist) LocalNode() *Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.core.View().Self()
	return nodeOf(&self.Claim)
}

// GetHealthScore is 0 if this node is healthy, and more if it gets few answers.
func (m *Memberlist) GetHealthScore() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.core.Health()
}

// ProtocolVersion is that of Config.
func (m *Memberlist) ProtocolVersion() uint8 { return m.config.ProtocolVersion }

// UpdateNode gets new data from [Delegate.NodeMeta], and returns when others were told often enough. A
// timeout of zero means none.
func (m *Memberlist) UpdateNode(timeout time.Duration) error {
	meta, err := m.meta()
	if err != nil {
		return fmt.Errorf("memberlist: %w", err)
	}
	m.engine.Do(func(now time.Duration, n *node.Node) { n.Core().Update(now, meta) })
	ctx, cancel := within(timeout)
	defer cancel()
	if err := m.engine.Until(ctx, func(n *node.Node) bool { return n.Core().Told(m.config.Name) }); err != nil {
		return fmt.Errorf("memberlist: telling others what has changed: %w", err)
	}
	m.calls.wait()
	return nil
}

// within is a context that ends after a time, unless that is zero.
func within(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeout(context.Background(), timeout)
}

// SendToAddress sends a message in one packet, which may get lost.
func (m *Memberlist) SendToAddress(a Address, msg []byte) error {
	if err := m.checkName(a.Name); err != nil {
		return err
	}
	to, err := transport.ParseAddr(context.Background(), nil, a.Addr)
	if err != nil {
		return fmt.Errorf("memberlist: %w", err)
	}
	return m.engine.Tell(probe.Peer{Name: a.Name, Addr: to}, msg)
}

// SendBestEffort sends a message to a member in one packet, which may get lost.
func (m *Memberlist) SendBestEffort(to *Node, msg []byte) error {
	return m.engine.Tell(probe.Peer{Name: to.Name, Addr: addrOf(to)}, msg)
}

// SendTo is [Memberlist.SendToAddress].
//
// Deprecated: and so are SendToUDP and SendToTCP, which are SendBestEffort and SendReliable.
func (m *Memberlist) SendTo(to net.Addr, msg []byte) error {
	return m.SendToAddress(Address{Addr: to.String()}, msg)
}

// SendToUDP is [Memberlist.SendBestEffort].
func (m *Memberlist) SendToUDP(to *Node, msg []byte) error { return m.SendBestEffort(to, msg) }

// SendToTCP is [Memberlist.SendReliable].
func (m *Memberlist) SendToTCP(to *Node, msg []byte) error { return m.SendReliable(to, msg) }

// maxOnStream is the longest message, and the longest state, that members take, also those of hashicorp/memberlist. Bytes.
const maxOnStream = 20 << 20

// SendReliable sends a message of at most 20 MiB to a member on a stream. It returns when the member has taken the
// message: one of nekton then has it in its queue, and one of hashicorp/memberlist has called its [Delegate]. After an
// error, the message may have arrived, or not.
func (m *Memberlist) SendReliable(to *Node, msg []byte) error {
	if len(msg) > maxOnStream {
		return fmt.Errorf("memberlist: the message has %d bytes, and members take at most %d", len(msg), maxOnStream)
	}
	_, err := m.engine.Ask(context.Background(), to.Name, addrOf(to), msg)
	return explain(err)
}

// explain says what it may mean that the other side has ended a stream without an answer.
func explain(err error) error {
	if transport.IsHangUp(err) {
		return fmt.Errorf("it hangs up; does it have another Config.Label, or is this too long for it? %w", err)
	}
	return err
}

// A NoPingResponseError means that a node of that name has not answered a ping.
type NoPingResponseError struct{ node string }

func (e NoPingResponseError) Error() string { return "memberlist: no answer from node " + e.node }

// Ping measures how long a member takes to answer. The error is a [NoPingResponseError] if it does not.
func (m *Memberlist) Ping(name string, addr net.Addr) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), m.config.TCPTimeout)
	defer cancel()
	took, err := m.engine.Ping(ctx, name, transport.AddrOf(addr))
	if errors.Is(err, engine.ErrNoAnswer) {
		err = NoPingResponseError{name}
	}
	return took, err
}

// Leave tells the others that this node goes, and waits until some have confirmed it, or no other member
// is left. Messages of the Delegate have RetransmitMult rounds of gossip to arrive before. The node still
// answers until Shutdown, and cannot join again. A timeout of zero means none.
func (m *Memberlist) Leave(timeout time.Duration) error {
	if m.left.Swap(true) {
		<-m.gone
		return nil
	}
	defer close(m.gone)
	ctx, cancel := within(timeout)
	defer cancel()
	if m.config.Delegate != nil && m.NumMembers() > 1 { // to serf, a member has failed if its goodbye comes later
		pause := time.Duration(m.config.RetransmitMult) * m.config.GossipInterval
		if timeout > 0 {
			pause = min(pause, timeout/2)
		}
		select {
		case <-time.After(pause):
		case <-m.ended:
		}
	}
	heard, missed := m.engine.Leave(ctx)
	m.calls.wait()
	if heard == 0 && missed > 0 {
		return errors.New("memberlist: no member has confirmed that this node leaves")
	}
	return nil
}

// Shutdown ends the node. Without [Memberlist.Leave], the others find out that it does not answer. No
// delegate is called afterwards, unless one takes longer than a second.
func (m *Memberlist) Shutdown() (err error) {
	m.end.Do(func() {
		close(m.ended)
		closed := make(chan error, 1)
		go func() {
			err := m.engine.Close(m.left.Load())
			m.group.Wait()
			m.lines.Flush(time.Second)
			closed <- err
		}()
		select {
		case err = <-closed:
		case <-time.After(time.Second): // a delegate may wait for our caller
		}
	})
	return err
}
