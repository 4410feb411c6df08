package node_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

const release = "v0.1.1-0.20261222000436-c9ddcbcc504c" // as long as they get

// amid opens a node that knows a number of others.
func amid(b testing.TB, others int) (*node.Node, *wirev2.Wire) {
	n, err := node.New(node.Config{Name: "a", Release: release, Protocol: node.Protocol(sim.LAN().GossipIntervals)})
	if err != nil {
		b.Fatal(err)
	}
	w := wirev2.New("c")
	n.Open(0, address(0), member.Life{Boot: 1}, w, rand.New(rand.NewPCG(1, 2)))
	var f swim.Frame
	f.Kind, f.From.Claim = swim.FrameAck, claim(1)
	for i := range others {
		f.From.Claim = claim(i + 1)
		n.Frame(0, &swim.Dial{To: address(i + 1)}, &f)
	}
	var r swim.Ready
	n.Tick(0, 0)              // the first round of gossip
	for range 1000 + others { // until it has nothing to tell
		n.Receive(0, address(1), &swim.Packet{From: "node-1", Probe: probe.Message{Kind: probe.Ping, Name: "a"}})
		n.Ready(0, &r, nil)
	}
	return n, w
}

func address(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
}

func claim(i int) member.Claim {
	return member.Claim{Name: fmt.Sprint("node-", i), Addr: address(i),
		Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}, State: member.Alive}
}

// BenchmarkPingAck is a ping, from its bytes to those of the ack. Sockets are left out.
func BenchmarkPingAck(b *testing.B) {
	n, w := amid(b, 63)
	ping := w.AppendPacket(nil, &swim.Packet{From: "node-1", Probe: probe.Message{Kind: probe.Ping, Seq: 7, Name: "a"}})
	bench(b, n, w, ping)
}

// BenchmarkGossip is a packet with 20 claims that are known.
func BenchmarkGossip(b *testing.B) {
	n, w := amid(b, 63)
	p := swim.Packet{From: "node-1", For: swim.InstanceHash("a", member.Life{Boot: 1})}
	for i := range 20 {
		p.Claims = append(p.Claims, claim(i+1))
	}
	bench(b, n, w, w.AppendPacket(nil, &p))
}

// BenchmarkPushPull is a push-pull of 10,000 members that agree, from bytes to bytes on both sides.
func BenchmarkPushPull(b *testing.B) {
	opener, w := amid(b, 10000)
	answerer, _ := amid(b, 10000)
	for b.Loop() {
		pushPull(b, w, opener, answerer)
	}
	b.ReportMetric(heapPerMember(b, 10000), "heap-B/member")
}

func pushPull(t testing.TB, w *wirev2.Wire, opener, answerer *node.Node) {
	view := opener.Core().View()
	dial := &swim.Dial{To: address(1), First: swim.Frame{Kind: swim.FrameOpen, From: repair.Row{Claim: view.Self().Claim},
		Sums: view.Sums()}}
	f := dial.First
	for _, n := range []*node.Node{answerer, opener} {
		var read swim.Frame
		if err := w.ParseFrame(w.AppendFrame(nil, &f), &read); err != nil {
			t.Fatal(err)
		}
		d := dial
		if n == answerer {
			d = nil
		}
		f, _ = n.Frame(time.Millisecond, d, &read)
	}
}

// A push-pull of tables that agree does not look at their members, and a known member takes little memory.
func TestManyMembersCostLittle(t *testing.T) {
	if testing.Short() {
		t.Skip("it compares wall-clock times")
	}
	quickest := func(members int) time.Duration {
		opener, w := amid(t, members)
		answerer, _ := amid(t, members)
		least := time.Hour
		for range 200 {
			began := time.Now()
			pushPull(t, w, opener, answerer)
			least = min(least, time.Since(began))
		}
		return least
	}
	if few, many := quickest(10), quickest(3000); many > 5*few {
		t.Errorf("a push-pull takes %v among 3,000 members that agree, and %v among 10", many, few)
	}
	if each := heapPerMember(t, 3000); each > 340 {
		t.Errorf("a known member takes %.0f bytes", each)
	}
}

func heapPerMember(t testing.TB, members int) float64 {
	heap := heapAlloc()
	n, _ := amid(t, members)
	heap = heapAlloc() - heap
	runtime.KeepAlive(n)
	return float64(heap) / float64(members)
}

func heapAlloc() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func bench(b *testing.B, n *node.Node, w *wirev2.Wire, packet []byte) {
	var p swim.Packet
	var r swim.Ready
	var events []node.Event
	var out []byte
	now := time.Millisecond
	b.ReportAllocs()
	for b.Loop() {
		if err := w.ParsePacket(packet, &p); err != nil {
			b.Fatal(err)
		}
		n.Receive(now, address(1), &p)
		events = n.Ready(now, &r, events[:0])
		for i := range r.Packets {
			out = w.AppendPacket(out[:0], &r.Packets[i])
		}
	}
}
