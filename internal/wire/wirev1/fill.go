package wirev1

import (
	"bytes"
	"io"
)

const (
	initialSize  = 16 << 10 // bytes allocated before any data has arrived
	growthFactor = 4        // after that, each step grows the buffer to at most this multiple of the bytes received
)

// Fill appends the next n bytes from a reader to a buffer, and returns [io.ErrUnexpectedEOF] if there are fewer. n is untrusted, so the
// buffer grows only as data arrives.
func Fill(into *bytes.Buffer, from io.Reader, n int64) error {
	for end := int64(into.Len()) + n; int64(into.Len()) < end; {
		part := reserve(into, nextLength(into.Len(), end)-into.Len())
		read, err := io.ReadFull(from, part)
		into.Write(part[:read])
		if err != nil {
			return unexpectedEOF(err)
		}
	}
	return nil
}

// nextLength returns the length of a buffer after its next step toward end. The steps are counted back from the end, so the
// discarded buffers add up to a third of the final one, whatever its size.
func nextLength(length int, end int64) int {
	for end > max(int64(length)+initialSize, growthFactor*int64(length)) {
		end = (end + growthFactor - 1) / growthFactor
	}
	return int(end)
}

// reserve returns room for n more bytes in a buffer. Unlike [bytes.Buffer.Grow], it does not clear memory that is fresh from the system.
func reserve(b *bytes.Buffer, n int) []byte {
	if n > b.Available() {
		grown := make([]byte, 0, max(b.Len()+n, 2*b.Cap()))
		*b = *bytes.NewBuffer(append(grown, b.Bytes()...))
	}
	return b.AvailableBuffer()[:n]
}
