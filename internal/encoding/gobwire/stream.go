package gobwire

import (
	"math/bits"
	"slices"
)

// A stream is a gob stream that has passed the check.
type stream struct {
	definitions []byte // the messages that define its types
	value       []byte // the content of its last message
	memory      int    // the estimated size of the decoded value, in bytes
}

func (s stream) bytes() []byte { return appendMessage(slices.Clip(s.definitions), s.value) }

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
