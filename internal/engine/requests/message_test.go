package requests

import (
	"bytes"
	"testing"
)

func FuzzUnpack(f *testing.F) {
	f.Add(Pack("topic", []byte("body")))
	f.Add([]byte("\x09short"))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, ok := unpack("a", text)
		if again := Pack(m.Topic, m.Body); ok && !bytes.Equal(again, text) {
			t.Errorf("%q became %q", text, again)
		}
	})
}
