package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// A cost is that of one member, without sockets, from bytes to bytes. It is in seconds. Set also looks a member up; members of
// memberlist have no values.
type cost struct{ ping, gossip, pushPull, set float64 }

func (b *bench) costRows() {
	table := b.size.table
	costs := [2]cost{costOfMemberlist(table), costOfNekton(table)}
	b.figure("CPU time per ping, no sockets", duration, func(i int) float64 { return costs[i].ping })
	b.figure("CPU time per ping with 20 known updates, no sockets", duration, func(i int) float64 { return costs[i].gossip })
	b.figure("CPU time per forced push-pull, {table} members in sync", duration, func(i int) float64 { return costs[i].pushPull })
	b.alone("CPU time to set a value and look up a member, of {table}", duration(costs[1].set))
}

func perRun(f func(b *testing.B)) float64 {
	r := testing.Benchmark(f)
	return r.T.Seconds() / float64(r.N)
}

func address(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
}

func claim(i int) member.Claim {
	return member.Claim{
		Name: fmt.Sprint("node-", i), Addr: address(i), State: member.Alive,
		Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}, Versions: [6]byte{1, 5, 2},
	}
}

// gossipOf is a packet with 20 claims, and a ping, so that there is an answer.
func gossipOf(seq uint32) *swim.Packet {
	p := pingOf(seq)
	p.For = swim.InstanceHash("node-0", member.Life{Boot: 1})
	for i := range 20 {
		p.Claims = append(p.Claims, claim(i+1))
	}
	return p
}

func pingOf(seq uint32) *swim.Packet {
	return &swim.Packet{From: "node-1", ReplyTo: address(1), Probe: probe.Message{Kind: probe.Ping, Seq: seq, Name: "node-0"}}
}

// amid makes a node that knows so many others, and has no news.
func amid(wire *wirev2.Wire, others int) *node.Node {
	n, err := node.New(node.Config{Name: "node-0", Protocol: node.Protocol(sim.LAN().GossipIntervals)})
	if err != nil {
		panic(err) // the settings are good
	}
	n.Open(0, address(0), member.Life{Boot: 1}, wire, rand.New(rand.NewPCG(1, 2)))
	for i := range others {
		n.Frame(0, &swim.Dial{To: address(i + 1)}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: claim(i + 1)}})
	}
	if known := n.Core().View().Live(); known != others+1 {
		panic(fmt.Sprintf("nekton knows %d members, want %d", known, others+1))
	}
	var r swim.Ready
	for range 1000 + others {
		n.Receive(0, address(1), pingOf(1))
		n.Ready(0, &r, nil)
	}
	return n
}

func costOfNekton(table int) (c cost) {
	wire := wirev2.New("cluster")
	n := amid(wire, 63)
	answer := func(packet []byte) float64 {
		return perRun(func(b *testing.B) {
			var p swim.Packet
			var r swim.Ready
			var out []byte
			for b.Loop() {
				if err := wire.ParsePacket(packet, &p); err != nil {
					b.Fatal(err)
				}
				n.Receive(time.Millisecond, address(1), &p)
				n.Ready(time.Millisecond, &r, nil)
				for i := range r.Packets {
					out = wire.AppendPacket(out[:0], &r.Packets[i])
				}
			}
		})
	}
	c.ping, c.gossip = answer(wire.AppendPacket(nil, pingOf(7))), answer(wire.AppendPacket(nil, gossipOf(7)))

	c.set = timeSetAmid(table)
	opener := amid(wire, table)
	answerer := amid(wire, table)
	c.pushPull = perRun(func(b *testing.B) {
		for b.Loop() {
			view := opener.Core().View()
			dial := &swim.Dial{To: address(1), First: swim.Frame{Kind: swim.FrameOpen, From: repair.Row{Claim: view.Self().Claim},
				Sums: view.Sums()}}
			f := dial.First
			for i, n := range []*node.Node{answerer, opener} {
				var read swim.Frame
				if err := wire.ParseFrame(wire.AppendFrame(nil, &f), &read); err != nil {
					b.Fatal(err)
				}
				f, _ = n.Frame(time.Millisecond, []*swim.Dial{nil, dial}[i], &read)
			}
		}
	})
	return c
}

// A mute is a transport that gives a member of memberlist what the benchmark sends.
type mute struct {
	list    *memberlist.Memberlist
	in      chan *memberlist.Packet
	out     chan struct{} // a token for each packet that the member sends
	streams chan net.Conn
}

func (m *mute) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return address(0).Addr().AsSlice(), int(address(0).Port()), nil
}
func (m *mute) WriteTo([]byte, string) (time.Time, error) {
	m.out <- struct{}{}
	return time.Now(), nil
}
func (m *mute) PacketCh() <-chan *memberlist.Packet                 { return m.in }
func (m *mute) StreamCh() <-chan net.Conn                           { return m.streams }
func (m *mute) DialTimeout(string, time.Duration) (net.Conn, error) { return nil, net.ErrClosed }
func (m *mute) Shutdown() error                                     { return nil }

// ask lets the member answer a packet so many times. It has few at a time, since it drops what it cannot
// queue.
func (m *mute) ask(packet []byte, times int) {
	const burst = 16
	for ; times > 0; times -= burst {
		for range min(times, burst) {
			m.in <- &memberlist.Packet{Buf: packet, From: net.UDPAddrFromAddrPort(address(1)), Timestamp: time.Now()}
		}
		for range min(times, burst) {
			<-m.out
		}
	}
}

// exchange is a push-pull, in which the member gets a table.
func (m *mute) exchange(table []byte) {
	here, there := net.Pipe()
	m.streams <- there
	_, _ = here.Write(table)
	_, _ = io.Copy(io.Discard, here) // until the member has merged the table
}

// newMute starts a member that knows so many others, and has no news. Nothing happens by itself.
func newMute(others int) (m *mute, table []byte, stop func()) {
	m = &mute{in: make(chan *memberlist.Packet), out: make(chan struct{}, 16), streams: make(chan net.Conn)}
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.LogOutput, c.EnableCompression = "node-0", m, io.Discard, false
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0
	list, err := memberlist.Create(c)
	if err != nil {
		panic(err) // the settings are good
	}
	m.list = list
	f := swim.Frame{Kind: swim.FrameOpen}
	for i := range others {
		f.Rows = append(f.Rows, repair.Row{Claim: claim(i + 1)})
	}
	table = wirev1.Wire{}.AppendFrame(nil, &f)
	m.exchange(table)
	if n := list.NumMembers(); n != others+1 {
		panic(fmt.Sprintf("memberlist knows %d members, want %d", n, others+1))
	}
	m.ask(wirev1.Wire{}.AppendPacket(nil, pingOf(1)), 1000+2*others)
	return m, table, func() { _ = list.Shutdown() }
}

func costOfMemberlist(table int) (c cost) {
	m, _, stop := newMute(63)
	defer stop()
	answer := func(packet []byte) float64 {
		return perRun(func(b *testing.B) { m.ask(packet, b.N) })
	}
	c.ping, c.gossip = answer(wirev1.Wire{}.AppendPacket(nil, pingOf(7))), answer(wirev1.Wire{}.AppendPacket(nil, gossipOf(7)))

	m, rows, stop := newMute(table)
	defer stop()
	c.pushPull = perRun(func(b *testing.B) {
		for range b.N {
			m.exchange(rows)
		}
	})
	return c
}
