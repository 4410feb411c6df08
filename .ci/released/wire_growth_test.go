package released

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/probe"
)

// later is the network of a node of some later release. To all that the node says, it adds something in each place
// where the wire can grow.
type later struct {
	today.Network
	more *sync.Map // the places where it has added something
}

var wire = wirev2.New("") // of a cluster without a name

func (l later) LookupNetIP(ctx context.Context, network, name string) ([]netip.Addr, error) {
	return l.Network.(interface {
		LookupNetIP(ctx context.Context, network, name string) ([]netip.Addr, error)
	}).LookupNetIP(ctx, network, name)
}

func (l later) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := l.Network.ListenPacket(network, address)
	return laterPackets{conn, l}, err
}

func (l later) Listen(network, address string) (net.Listener, error) {
	listener, err := l.Network.Listen(network, address)
	return laterListener{listener, l}, err
}

func (l later) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := l.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return laterStream{conn, l, new(bytes.Buffer)}, nil
}

type laterPackets struct {
	net.PacketConn
	later
}

func (c laterPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	var p swim.Packet
	if err := wire.ParsePacket(b, &p); err != nil {
		return 0, fmt.Errorf("the node of today sends what it cannot read: %w", err)
	}
	if p.Probe.Kind == probe.Ack && len(p.Probe.Payload) > 0 {
		p.Probe.Payload = append(p.Probe.Payload[:len(p.Probe.Payload):len(p.Probe.Payload)], "more"...)
		c.more.Store("payload of an ack", true)
	}
	if p.For != 0 {
		p.Pieces = append(p.Pieces, []byte("\xc8more"))
		c.more.Store("piece", true)
	}
	_, err := c.PacketConn.WriteTo(wire.AppendPacket(nil, &p), to)
	return len(b), err
}

type laterListener struct {
	net.Listener
	later
}

func (l laterListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return laterStream{conn, l.later, new(bytes.Buffer)}, nil
}

type laterStream struct {
	net.Conn
	later
	begun *bytes.Buffer // a frame that is not complete yet
}

// Write gets a frame, with its first byte and its length, in one or more parts.
func (c laterStream) Write(b []byte) (int, error) {
	c.begun.Write(b)
	whole := c.begun.Bytes()
	if len(whole) < 5 || len(whole) < 5+int(binary.BigEndian.Uint32(whole[1:])) {
		return len(b), nil
	}
	defer c.begun.Reset()
	var f swim.Frame
	if err := wire.ParseFrame(whole[5:], &f); err != nil {
		return 0, fmt.Errorf("the node of today sends what it cannot read: %w", err)
	}
	if f.Kind <= swim.FrameAck {
		f.State = append(append([]byte{200, 5}, "dmore"...), f.State...) // values begin with a d, too
		c.more.Store(fmt.Sprint("state of kind ", f.Kind), true)
	}
	frame := wire.AppendFrame(nil, &f)
	_, err := c.Conn.Write(append(binary.BigEndian.AppendUint32([]byte{whole[0]}, uint32(len(frame))), frame...))
	return len(b), err
}

// A later release adds something to its packets and frames. Released nodes and those of today skip it.
func TestTheWireCanGrow(t *testing.T) {
	play(t, func(c *cluster) {
		more := new(sync.Map)
		for i := range 3 {
			c.start(old, fmt.Sprint("old", i))
			c.start(current, fmt.Sprint("new", i))
			name := fmt.Sprint("later", i)
			c.today(today.Config{Name: name, Network: later{c.network.Host(name), more}})
		}
		c.agree()
		for name, n := range c.nodes {
			if err := n.Set("long", strings.Repeat(name, 10_000)); err != nil {
				c.Error(err)
			}
		}
		c.agree()
		c.leave(c.nodes["later0"])
		c.crash(c.nodes["old0"])
		c.agree()
		time.Sleep(time.Minute)
		c.agree()
		for _, place := range []string{"piece", "payload of an ack", "state of kind 1", "state of kind 2", "state of kind 3"} {
			if _, added := more.Load(place); !added {
				c.Errorf("nothing was added in this place: %s", place)
			}
		}
	})
}
