package gobwire

import (
	"math/bits"
	"slices"
)

// A stream is a gob stream that has passed the check.
type stream struct {
	definitions []byte // the messages that define its types
	schema      schema // what those messages define
	value       []byte // the content of its last message
	memory      int    // the estimated size of the decoded value, in bytes
}

func (s stream) bytes() []byte { return appendMessage(slices.Clip(s.definitions), s.value) }

// cutLastMessage splits b before its last message. EncodeValue puts only type definitions before that. If b is malformed, the split is
// arbitrary.
func cutLastMessage(b []byte) (before, last []byte) {
	last = b
	for {
		length, rest, ok := cutUint(last)
		if !ok || length >= uint64(len(rest)) {
			return b[:len(b)-len(last)], last
		}
		last = rest[length:]
	}
}

// cutUint reads an unsigned integer: a byte below 128, or the negated count of the big-endian bytes that follow.
func cutUint(b []byte) (u uint64, rest []byte, ok bool) {
	if len(b) == 0 {
		return 0, b, false
	}
	if b[0] < 0x80 {
		return uint64(b[0]), b[1:], true
	}
	size := -int(int8(b[0]))
	if size > 8 || size >= len(b) {
		return 0, b, false
	}
	for _, digit := range b[1 : 1+size] {
		u = u<<8 | uint64(digit)
	}
	return u, b[1+size:], true
}

// appendMessage appends a length-prefixed message.
func appendMessage(b, message []byte) []byte {
	return append(appendLength(b, len(message)), message...)
}

// appendLength appends an unsigned integer in gob's shortest form.
func appendLength(b []byte, length int) []byte {
	if length < 0x80 {
		return append(b, byte(length))
	}
	size := (bits.Len(uint(length)) + 7) / 8
	b = append(b, byte(-size))
	for i := size - 1; i >= 0; i-- {
		b = append(b, byte(length>>(8*i)))
	}
	return b
}

// longUint is gob's prefix for a four-byte unsigned integer.
const longUint = 0xfc
