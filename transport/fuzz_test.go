package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"testing"
)

// A message channel needs memory only for the bytes that arrive, whatever length they announce.
func FuzzMessageChannel(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02{}"))
	f.Add([]byte("\x00\xff\xff\xff{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		m := messages{in: bufio.NewReader(bytes.NewReader(b))}
		text, err := m.read()
		if (err == nil && (len(text)+4 > len(b) || int(binary.BigEndian.Uint32(b)) != len(text))) || cap(text) > 2*len(b)+1024 {
			t.Errorf("%d of %d bytes, and room for %d: %v", len(text), len(b), cap(text), err)
		}
	})
}
