package seal

import (
	"errors"
	"fmt"
	"io"
	"net"
)

// The first byte of a packet or connection. The two wire protocols use different ones, with and without encryption:
//
//	v1   0–13   a plaintext message (UDP and TCP), or the encryption version of
//	            an encrypted packet (0, 1), or an encrypted message over TCP (10)
//	     244    a label
//	v2   0xce   a plaintext packet
//	     0xc6   a plaintext frame over TCP
//	     0xc1   an encrypted packet or frame: the one byte that msgpack never uses
const (
	v1LastType = 13
	v1Label    = 244
	v2Packet   = 0xce
	v2Frame    = 0xc6
	v2Sealed   = 0xc1
)

// The two wire protocols.
const (
	Memberlist = "v1"
	Nekton     = "v2"
)

// WireOf returns the wire protocol of a packet or connection by its first byte, or "" for neither. The rest may still be malformed.
func WireOf(first byte) string {
	switch {
	case first <= v1LastType || first == v1Label:
		return Memberlist
	case first == v2Packet || first == v2Frame || first == v2Sealed:
		return Nekton
	}
	return ""
}

// foreign returns why a connection with this first byte does not use the wire protocol own, or DropNone if it does.
func foreign(first byte, own string) Drop {
	switch WireOf(first) {
	case own:
		return DropNone
	case "":
		return DropProtocol
	}
	return DropVersion
}

// Sniff waits for the first byte of an inbound connection. It returns the wire protocol, as [WireOf] does, and a connection that still
// yields that byte. The error is that of the connection, or [io.ErrUnexpectedEOF] if it has ended.
func Sniff(conn net.Conn) (wire string, whole net.Conn, err error) {
	c := &sniffedConn{Conn: conn, first: make([]byte, 1)}
	if _, err := io.ReadFull(conn, c.first); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return "", nil, fmt.Errorf("seal: wait for the first byte of a stream: %w", err)
	}
	return WireOf(c.first[0]), c, nil
}

// A sniffedConn yields the byte that Sniff has read before the rest.
type sniffedConn struct {
	net.Conn
	first []byte
}

func (c *sniffedConn) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}
