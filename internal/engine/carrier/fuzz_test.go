package carrier

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"
)

// A scriptedConn returns fixed input, followed by EOF.
type scriptedConn struct {
	net.Conn
	in io.Reader
}

func (c scriptedConn) Read(b []byte) (int, error)    { return c.in.Read(b) }
func (scriptedConn) SetReadDeadline(time.Time) error { return nil }
func (scriptedConn) Close() error                    { return nil }

// A packet connection delivers exactly the complete length-prefixed packets in its input, until the queue is full.
func FuzzPacketsOnAConnection(f *testing.F) {
	f.Add([]byte("\x00\x02hi\x00\x00\x00\x05shor"))
	f.Fuzz(func(t *testing.T, input []byte) {
		l := &tunnel{ctx: context.Background(), packets: make(chan received, queueSize)}
		l.carry(scriptedConn{in: bytes.NewReader(input)}, netip.AddrPort{}, nil)
		l.group.Wait()
		var framed []byte
		full := len(l.packets) == queueSize
		for len(l.packets) > 0 {
			p := (<-l.packets).packet
			framed = append(binary.BigEndian.AppendUint16(framed, uint16(len(p))), p...)
		}
		rest, isPrefix := bytes.CutPrefix(input, framed)
		if !isPrefix || !full && len(rest) >= 2 && len(rest)-2 >= int(binary.BigEndian.Uint16(rest)) {
			t.Errorf("%x was read as %x", input, framed)
		}
	})
}
