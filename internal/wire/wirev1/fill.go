package wirev1

import (
	"bytes"
	"io"
)

const (
	initialSize  = 16 << 10 // bytes allocated before any data has arrived
	growthFactor = 4        // after that, each step grows the buffer to at most this multiple of the bytes received
)

// Fill appends the next n bytes from a reader to a buffer, and returns [io.EOF] if there are fewer. n is untrusted, so the buffer grows
// only as data arrives. It grows in large steps, because each allocation must be zeroed.
func Fill(into *bytes.Buffer, from io.Reader, n int64) error {
	for n > 0 {
		part := min(n, max(initialSize, int64(growthFactor-1)*int64(into.Len())))
		into.Grow(int(part) + bytes.MinRead) // without MinRead spare bytes, Buffer.ReadFrom would grow it again
		if _, err := io.CopyN(into, from, part); err != nil {
			return err
		}
		n -= part
	}
	return nil
}
