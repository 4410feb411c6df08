package wirev1

import (
	"bytes"
	"errors"
	"testing"
)

// A liar is a fake Snappy that declares an arbitrary length, but always decompresses to "text".
type liar int

func (l liar) Compress([]byte) []byte                { return []byte("text") }
func (l liar) Len([]byte) (int, error)               { return int(l), nil }
func (l liar) Expand(into, _ []byte) ([]byte, error) { return into[:copy(into, "text")], nil }

func TestSnappysDeclaredLengthIsValidated(t *testing.T) {
	packed := new(Packer).Compress(nil, nil, liar(0))
	for _, c := range []struct {
		size, limit int
		want        error
	}{
		{4, 100, nil},
		{4 * maxSnappy, 100, nil},
		{4*maxSnappy + 1, 100, ErrMalformed},
		{40 << 20, 40 << 20, ErrMalformed},
		{4, 3, ErrTooLong},
	} {
		asked := 0
		text, err := new(Packer).Decompress([]byte("a "), packed, c.limit, liar(c.size), func(n int) error { asked += n; return nil })
		if !errors.Is(err, c.want) || err == nil && (!bytes.Equal(text, []byte("a text")) || asked != c.size) || err != nil && asked > 0 {
			t.Errorf("%d bytes announced, %d allowed: %q, %v; asked for %d", c.size, c.limit, text, err, asked)
		}
	}
}

// If the memory reservation fails, Decompress allocates no output buffer.
func TestMemoryIsReservedBeforeDecompression(t *testing.T) {
	full := errors.New("full")
	packed := new(Packer).Compress(nil, make([]byte, 1<<20), nil)
	b, err := new(Packer).Decompress(nil, packed, 2<<20, nil, func(n int) error {
		if n != 1<<20 {
			t.Errorf("it asks for %d bytes", n)
		}
		return full
	})
	if err != full || cap(b) > 0 {
		t.Errorf("%d bytes were taken, %v", cap(b), err)
	}
}
