// Package fields encodes and decodes the primitives of nekton's binary formats: varints as in encoding/binary, fixed-size big-endian
// integers, and length-prefixed byte strings.
package fields

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// Append appends s with a varint length prefix.
func Append[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// AppendAddr appends a length-prefixed IP address and port. An invalid address is encoded with length zero.
func AppendAddr(b []byte, addr netip.AddrPort) []byte {
	if !addr.IsValid() {
		return append(b, 0)
	}
	if addr.Addr().Is4() {
		ip := addr.Addr().As4()
		b = append(append(b, 6), ip[:]...)
	} else {
		ip := addr.Addr().As16()
		b = append(append(b, 18), ip[:]...)
	}
	return binary.BigEndian.AppendUint16(b, addr.Port())
}

// Size returns the length in bytes of x as a varint.
func Size(x uint64) int { return (bits.Len64(x|1) + 6) / 7 }

// A Reader consumes fields from the front of B. Errors are sticky: after a malformed field, Bad is set and all methods return zero values.
// Returned slices alias B.
type Reader struct {
	B   []byte
	Bad bool
}

// Take reads n bytes.
func (r *Reader) Take(n uint64) []byte {
	if r.Bad || n > uint64(len(r.B)) {
		r.Bad = true
		return nil
	}
	taken := r.B[:n:n]
	r.B = r.B[n:]
	return taken
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Uint32 reads a big-endian 32-bit integer.
func (r *Reader) Uint32() uint32 {
	if b := r.Take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// Uint64 reads a big-endian 64-bit integer.
func (r *Reader) Uint64() uint64 {
	if b := r.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Number reads an unsigned varint.
func (r *Reader) Number() uint64 {
	x, n := binary.Uvarint(r.B)
	if r.Bad || n <= 0 {
		r.Bad = true
		return 0
	}
	r.B = r.B[n:]
	return x
}

// Count reads an element count. Each element needs at least one byte, so a count above the remaining length is malformed.
func (r *Reader) Count() int {
	n := r.Number()
	if n > uint64(len(r.B)) {
		r.Bad = true
		return 0
	}
	return int(n)
}

// Bytes reads a length-prefixed byte string.
func (r *Reader) Bytes() []byte {
	if n := r.Number(); n > 0 {
		return r.Take(n)
	}
	return nil
}

// Text is like Bytes, but returns a string.
func (r *Reader) Text() string { return string(r.Bytes()) }

// Addr reads an address written by [AppendAddr].
func (r *Reader) Addr() netip.AddrPort {
	b := r.Bytes()
	if len(b) == 0 {
		return netip.AddrPort{}
	}
	ip, ok := netip.AddrFromSlice(b[:max(0, len(b)-2)])
	if !ok {
		r.Bad = true
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[len(b)-2:]))
}

// WithZone adds an IPv6 zone to a link-local address, which is unusable without one. Zone names are local to a host and are never sent, so
// the caller passes the zone on which it received the address.
func WithZone(at netip.AddrPort, zone string) netip.AddrPort {
	if zone == "" || !at.Addr().Is6() || !at.Addr().IsLinkLocalUnicast() {
		return at
	}
	return netip.AddrPortFrom(at.Addr().WithZone(zone), at.Port())
}
