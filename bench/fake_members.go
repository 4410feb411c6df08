package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// Many are members that only say that they are there. One process answers for all.
type many struct {
	wire    *wirev2.Wire
	packets net.PacketConn
	streams net.Listener
	rows    []repair.Row
}

// amidMany runs f with a whole node that knows so many members, or nearly, and has one Events loop.
func amidMany(members int, f func(n *nekton.Node)) {
	var network nektontest.Network
	m := &many{wire: wirev2.New("")}
	host := network.Host("others")
	var err error
	if m.streams, err = host.Listen("tcp", ":7946"); err == nil {
		m.packets, err = host.ListenPacket("udp", m.streams.Addr().String())
	}
	if err != nil {
		panic(err) // it is a network in memory
	}
	at := netip.MustParseAddrPort(m.streams.Addr().String())
	for i := range members {
		c := claim(i)
		c.Addr = at
		m.rows = append(m.rows, repair.Row{Claim: c})
	}
	go m.answerPackets()
	go m.answerStreams()
	defer m.streams.Close()
	defer m.packets.Close()

	n, err := nekton.Start(nekton.Config{
		Name: "one", Listen: ":7946", Network: network.Host("one"), Logger: slog.New(slog.DiscardHandler),
		Join: []string{at.String()},
	})
	if err != nil {
		panic(err)
	}
	defer n.Kill()
	go func() {
		for range n.Events(context.Background()) { // until the node is killed
		}
	}()
	known := 0
	for began := time.Now(); known < members*9/10; time.Sleep(100 * time.Millisecond) { // some answers get lost
		if known = len(n.Members()); time.Since(began) > 5*time.Minute {
			panic(fmt.Sprintf("a node has found %d of %d members", known, members))
		}
	}
	time.Sleep(5 * time.Second) // until the news has been told
	f(n)
}

// timeSetAmid returns how long it takes to set a value and to look a member up, in seconds.
func timeSetAmid(members int) (set float64) {
	amidMany(members, func(n *nekton.Node) {
		set = perRun(func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				if _, there := n.Member("one"); !there || n.Set("key", i) != nil {
					b.Fatal("no member, or no value")
				}
			}
		})
	})
	return set
}

func (m *many) answerPackets() {
	b := make([]byte, 1<<16)
	for {
		n, from, err := m.packets.ReadFrom(b)
		if err != nil {
			return
		}
		var p swim.Packet
		if m.wire.ParsePacket(b[:n], &p) == nil && p.Probe.Kind == probe.Ping {
			ack := swim.Packet{From: p.Probe.Name, Probe: probe.Message{Kind: probe.Ack, Seq: p.Probe.Seq, Name: p.Probe.Name}}
			_, _ = m.packets.WriteTo(m.wire.AppendPacket(nil, &ack), from)
		}
	}
}

func (m *many) answerStreams() {
	for {
		conn, err := m.streams.Accept()
		if err != nil {
			return
		}
		go m.answerStream(conn)
	}
}

func (m *many) answerStream(conn net.Conn) {
	defer conn.Close()
	framing := seal.V2(nil).Stream(new(seal.Buffers), conn, transport.Limits{}, false)
	for {
		b, err := framing.Next()
		var f swim.Frame
		if err != nil || m.wire.ParseFrame(b, &f) != nil {
			return
		}
		answer := swim.Frame{Kind: swim.FrameAnswer, From: m.rows[0], Join: f.Join, Rows: m.rows}
		switch f.Kind {
		case swim.FrameOpen:
			answer.Buckets = repair.DifferingBuckets(make([]uint64, member.Buckets), nil)
		case swim.FramePing:
			answer = swim.Frame{Kind: swim.FrameAck, From: m.rows[0], Seq: f.Seq}
		default:
			return
		}
		if framing.Write(m.wire.AppendFrame(nil, &answer)) != nil {
			return
		}
	}
}
