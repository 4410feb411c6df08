package sim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/types"
)

// real is a node of package node behind [Node]. It turns structs into bytes, as the engine does.
type real struct {
	*node.Node
	name string
	*scratch
	wire    node.Wire
	streams map[uint64]*swim.Dial // nil: opened by somebody else
	idle    map[uint64]idle       // streams that stay open
	last    uint64
	alone   bool
	major   bool // as nekton.Node.InMajority
	leaving bool
	domains bool
}

// A scratch is memory that all nodes of a cluster share, since only one of them runs at a time. Thousands of copies would not fit
// the caches of the processor.
type scratch struct {
	names   map[string]string // one copy of each
	packet  swim.Packet       // that was read last
	written []byte            // the packet that was written last
	ready   swim.Ready
	events  []node.Event
}

// An idle stream has begun with a ping of this number. It has a slot at its node.
type idle struct {
	seq   uint32
	place int
}

// newNode starts a node of package node.
func newNode(s setup) (Node, error) {
	protocol := node.Protocol(s.GossipIntervals)
	protocol.Rules, protocol.ForgivenPause = s.Rules, s.ForgivenPause
	n, err := node.New(node.Config{
		Name: s.Name, Domain: domain(s.Name), Protocol: protocol, Store: store.Config{}, NoIdleStreams: s.NoIdleStreams,
	})
	if err != nil {
		return nil, err
	}
	start := quorum.StartConfig{QuorumTimeout: s.QuorumTimeout}
	if s.Domains {
		start.Provider = types.QUORUM_PROVIDER_FAILURE_DOMAINS
	}
	n.Quorum.Start(start)
	if s.Values > 0 {
		if err := n.Values.Set(time.Time{}, Initial, make([]byte, s.Values)); err != nil {
			return nil, err
		}
	}
	r := &real{
		Node: n, name: s.Name, scratch: cmp.Or(s.Scratch, new(scratch)), domains: s.Domains, wire: wireOf(s.Settings),
		streams: map[uint64]*swim.Dial{}, idle: map[uint64]idle{},
	}
	n.Open(s.Now, s.Addr, member.NewLife(1, s.Wall, s.Rand), r.wire, s.Rand)
	n.SetEncrypted(s.Keys)
	return r, nil
}

// Initial is the key of the metadata value that nodes publish at startup; see [Settings].
const Initial = "initial"

func wireOf(s Settings) node.Wire {
	if s.Memberlist {
		return wirev1.Wire{}
	}
	return wirev2.New(s.Cluster)
}

func (r *real) Receive(now time.Duration, from netip.AddrPort, b []byte) {
	_ = r.wire.ParsePacket(b, &r.packet) // the part that was read before an error is valid
	r.share(&r.packet.From)
	for i := range r.packet.Claims {
		r.share(&r.packet.Claims[i].Name)
	}
	r.Node.Receive(now, from, &r.packet)
}

// share replaces the name of a node by the copy that all nodes have.
func (r *real) share(name *string) {
	if shared, ok := r.names[*name]; ok {
		*name = shared
	}
}

func (r *real) Tick(now time.Duration, wall time.Time) {
	r.Node.Tick(now, time.Duration(wall.UnixNano()))
}

func (r *real) Ready(now time.Duration) (ready Ready) {
	r.events = r.Node.Ready(now, &r.ready, r.events[:0])
	ready.Packets = slices.Grow(ready.Packets, len(r.ready.Packets))
	for i := range r.ready.Packets {
		p := &r.ready.Packets[i]
		r.written = r.wire.AppendPacket(r.written[:0], p)
		ready.Packets = append(ready.Packets, Packet{p.To.Addr, slices.Clone(r.written)})
	}
	for _, d := range r.ready.Dials {
		r.last++
		r.streams[r.last] = &d
		ready.Dials = append(ready.Dials, Dial{r.last, d.To, r.wire.AppendFrame(nil, &d.First), 10 * time.Second})
	}
	for i := range r.events {
		if e := r.translate(&r.events[i]); e.Kind != 0 {
			ready.Events = append(ready.Events, e)
		}
		if r.events[i].Kind == node.Status && r.major != r.Quorum.InQuorum() {
			r.major = !r.major
			kind := MajorityLost
			if r.major {
				kind = MajorityGained
			}
			ready.Events = append(ready.Events, Event{Kind: kind})
		}
	}
	if r.alone != r.Core().CutOff() {
		r.alone = !r.alone
		kind := Connected
		if r.alone {
			kind = CutOff
		}
		ready.Events = append(ready.Events, Event{Kind: kind})
	}
	if _, _, done := r.Departed(); r.leaving && done {
		r.leaving = false
		ready.Events = append(ready.Events, Event{Kind: Departed})
	}
	ready.Next = r.ready.Next
	return ready
}

func (r *real) translate(e *node.Event) Event {
	m := e.Change.Member
	out := Event{Name: e.Name}
	switch e.Kind {
	case node.Published:
		out.Kind = Published
	case node.Status:
		if e.Quorum.Self {
			out.Kind, out.Name = NewStatus, e.Quorum.To.String()
		}
	case node.Changed:
		switch {
		case e.Change.Replaced:
			out.Kind, out.Name, out.Err = Ended, "", errors.New("a newer process has this name")
		case m.State == member.Suspect && e.Change.Was != member.Suspect:
			out.Kind, out.By = Suspected, m.From
		case m.State == member.Dead:
			out.Kind, out.By = Failed, m.From
		case m.State == member.Left && e.Change.Was.Live():
			out.Kind = Departure
		case m.State == member.Left:
			out.Kind = Explained
		case m.State == member.Alive && (e.Change.Was == member.Suspect || m.Name == r.name && e.Change.Was > member.Alive):
			out.Kind = Refuted
		case m.State == member.Alive && (!e.Change.Was.Live() || e.Change.Restarted) && m.Name != r.name:
			out.Kind = Joined
		}
	}
	return out
}

func (r *real) Accept(time.Duration, netip.AddrPort) uint64 {
	r.last++
	r.streams[r.last] = nil
	return r.last
}

func (r *real) Frame(now time.Duration, stream uint64, b []byte) (reply []byte, more bool) {
	var f swim.Frame
	if r.wire.ParseFrame(b, &f) != nil || f.Kind == swim.FrameRefusal {
		delete(r.streams, stream)
		return nil, false
	}
	r.share(&f.From.Name)
	for i := range f.Rows {
		r.share(&f.Rows[i].Name)
	}
	answer, more := r.Node.Frame(now, r.streams[stream], &f)
	if answer.Kind != 0 {
		reply = r.wire.AppendFrame(nil, &answer)
	}
	if place := f.Idle + answer.Idle; place != 0 {
		r.idle[stream], more = idle{f.Seq, place}, true
	}
	if !more {
		delete(r.streams, stream)
	}
	return reply, more
}

func (r *real) Broken(now time.Duration, stream uint64, err error) {
	if s, is := r.idle[stream]; is {
		r.Node.StreamEnded(now, s.seq, errors.Is(err, io.EOF))
	} else if d := r.streams[stream]; d != nil {
		r.Node.Broken(now, d, errors.Is(err, syscall.ECONNREFUSED))
	}
	delete(r.streams, stream)
	delete(r.idle, stream)
}

// Idle is part of [idler].
func (r *real) Idle(stream uint64) int { return r.idle[stream].place }

func (r *real) SetVoters(now time.Duration, names []string) {
	if !r.domains {
		r.Vote(now, names)
		return
	}
	peers, active := map[types.NodeId]types.NodeUpdate{}, types.ClusterDomainsActiveMap{}
	for _, name := range names {
		peers[types.NodeId(name)] = types.NodeUpdate{QuorumMember: true, ClusterDomain: domain(name)}
		active[domain(name)] = types.CLUSTER_DOMAIN_STATE_ACTIVE
	}
	r.Quorum.UpdateActiveMap(now, active)
	r.Node.SetVoters(now, peers)
}

func (r *real) Publish(_ time.Duration, key string, value []byte) error {
	err := r.Values.Set(time.Time{}, types.StoreKey(key), value)
	r.Node.Publish()
	return err
}

func (r *real) Delete(_ time.Duration, key string) {
	r.Values.Delete(time.Time{}, types.StoreKey(key))
	r.Node.Publish()
}

func (r *real) Leave(now time.Duration) { r.leaving = true; r.Node.Leave(now) }

func (r *real) Members() iter.Seq[member.Member] { return r.Core().View().All() }

func (r *real) Member(name string) (member.Member, bool) {
	if name == r.name { // the laws ask after each input
		return r.Core().View().Self(), true
	}
	m := r.Core().View().Get(name)
	return m, m.State != member.Unknown
}

func (r *real) Value(of, key string) ([]byte, bool) {
	return r.Values.Get(types.NodeId(of), types.StoreKey(key))
}

func (r *real) Status() types.NodeStatus { return r.Quorum.SelfStatus() }

func (r *real) Describe(b []byte) string {
	var p swim.Packet
	if r.wire.ParsePacket(b, &p) != nil {
		return "unreadable"
	}
	var words []string
	switch p.Probe.Kind {
	case probe.Ping:
		words = append(words, "ping")
	case probe.PingReq:
		words = append(words, "ping-req "+p.Probe.Name)
	case probe.Ack:
		words = append(words, "ack")
	case probe.Nack:
		words = append(words, "nack")
	}
	for _, c := range p.Claims {
		words = append(words, fmt.Sprintf("%s %v (%d)", c.Name, c.State, c.Stamp.Incarnation))
	}
	if len(p.Pieces) > 0 {
		words = append(words, "values")
	}
	return strings.Join(words, ", ")
}

// DescribeFrame is part of [describer].
func (r *real) DescribeFrame(b []byte) string {
	var f swim.Frame
	if r.wire.ParseFrame(b, &f) != nil {
		return "unreadable"
	}
	return map[swim.FrameKind]string{
		swim.FrameOpen: "push-pull", swim.FrameAnswer: "push-pull: rows", swim.FrameRest: "push-pull: rows", swim.FrameState: "push-pull: values",
		swim.FramePing: "ping", swim.FrameAck: "ack", swim.FrameMessage: "message", swim.FrameReply: "reply", swim.FrameRefusal: "refusal",
	}[f.Kind]
}
