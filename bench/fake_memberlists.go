package main

import (
	"io"
	"time"

	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	dropin "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// dropInAmid starts a node of the drop-in that lists so many others. They only ack pings, without which it would not list them.
func (b *bench) dropInAmid(others int) *dropin.Memberlist {
	network := transport.NewNetwork()
	listen := func(i int) transport.Transport {
		socket, err := network.Listen(address(i).String())
		b.check(err)
		b.Cleanup(func() { _ = socket.Close() })
		return socket
	}
	c := dropin.DefaultLANConfig()
	c.Name = name(0)
	c.Transport = wire.New[dropin.Packet](listen(0))
	c.LogOutput = io.Discard
	c.EnableCompression = false
	list, err := dropin.Create(c)
	b.check(err)
	b.Cleanup(func() { _ = list.Shutdown() })

	// The others share a socket. The buffers of a thousand would grow the heap, and with it the cost of each allocation.
	socket := listen(1)
	go ackPings(socket)
	for i := 1; i <= others; i++ {
		other := claim(i)
		other.Addr = socket.LocalAddr()
		alive := swim.Packet{Claims: []member.Claim{other}}
		b.check(socket.WritePacket(wirev1.Wire{}.AppendPacket(nil, &alive), address(0)))
		time.Sleep(time.Millisecond) // a burst would overflow the node's socket
	}
	time.Sleep(5 * time.Second)
	if got := list.NumMembers(); got != others+1 {
		b.Fatalf("the drop-in lists %d members, want %d", got, others+1)
	}
	return list
}

// ackPings answers on memberlist's wire protocol until the socket is closed.
func ackPings(socket transport.Transport) {
	const typeChecksum, checksumSize = 12, 5
	buffer := make([]byte, 2<<10)
	for {
		size, from, err := socket.ReadPacket(buffer)
		if err != nil {
			return
		}
		message := buffer[:size]
		if message[0] == typeChecksum {
			message = message[checksumSize:]
		}
		var p swim.Packet
		if (wirev1.Wire{}).ParsePacket(message, &p) == nil && p.Probe.Kind == probe.Ping {
			ack := swim.Packet{Probe: probe.Message{Kind: probe.Ack, Seq: p.Probe.Seq}}
			_ = socket.WritePacket(wirev1.Wire{}.AppendPacket(nil, &ack), from) // the node pings again
		}
	}
}
