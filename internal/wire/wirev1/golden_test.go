package wirev1

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/nekton-go/nekton/swim"
)

// A vector is a message captured from memberlist v0.7.0, with its enclosing layers: label, encryption, checksum and compression.
type vector struct {
	Name, Direction, Hex string
	Decoded              layer
}

type layer struct {
	Layer, Label, Plaintext, Uncompressed string
	Inner                                 *layer
}

func unhex(tb testing.TB, s string) []byte {
	b, err := hex.DecodeString(strings.TrimPrefix(s, "hex:"))
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// vectors calls each for every test vector, with the message unwrapped from its layers.
func vectors(tb testing.TB, each func(v vector, message []byte)) {
	paths, _ := filepath.Glob("testdata/*.json")
	if len(paths) != 80 {
		tb.Fatalf("there are %d vectors, want 80", len(paths))
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			tb.Fatal(err)
		}
		var v vector
		if err := json.Unmarshal(text, &v); err != nil {
			tb.Fatal(err)
		}
		b := unhex(tb, v.Hex)
		for l := &v.Decoded; l.Layer != "" && l.Layer != "compound"; l = l.Inner {
			switch l.Layer {
			case "label":
				b = b[2+len(l.Label):]
			case "encrypt":
				b = unhex(tb, l.Plaintext)
			case "crc":
				b = b[5:]
			case "compress":
				b = unhex(tb, l.Uncompressed)
			}
		}
		each(v, b)
	}
}

func TestCapturedMessagesRoundTrip(t *testing.T) {
	vectors(t, func(v vector, message []byte) {
		var got []byte
		if v.Direction == "packet" {
			var p swim.Packet
			if err := (Wire{}).ParsePacket(message, &p); err != nil {
				t.Error(v.Name, err)
			}
			got = Wire{}.AppendPacket(nil, &p)
		} else {
			var f swim.Frame
			if err := (Wire{}).ParseFrame(message, &f); err != nil {
				t.Error(v.Name, err)
			}
			if f.Kind == swim.FramePing { // ParseFrame does not decode the sender
				var p swim.Packet
				Wire{}.ParsePacket(message, &p)
				f.From.Name, f.From.Addr = p.From, p.ReplyTo
			}
			got = Wire{}.AppendFrame(nil, &f)
		}
		if !bytes.Equal(got, message) {
			t.Errorf("%s: wrote % x\nwant  % x", v.Name, got, message)
		}
	})
}

func TestCompressionMatchesMemberlist(t *testing.T) {
	vectors(t, func(v vector, _ []byte) {
		outside := v.Hex
		for l := &v.Decoded; l != nil; l = l.Inner {
			outside += l.Plaintext
			if l.Layer != "compress" {
				continue
			}
			plain := unhex(t, l.Uncompressed)
			packed := new(Packer).Compress([]byte("x"), plain, nil)
			if !strings.Contains(outside, hex.EncodeToString(packed[1:])) {
				t.Errorf("%s: compressed to % x", v.Name, packed)
			}
			if got, err := new(Packer).Decompress([]byte("x"), packed[1:], len(plain), nil, nil); err != nil || !bytes.Equal(got[1:], plain) {
				t.Errorf("%s: decompressed to % x, %v", v.Name, got, err)
			}
			if _, err := new(Packer).Decompress(nil, packed[1:], len(plain)-1, nil, nil); err != ErrTooLong {
				t.Errorf("%s: one byte more than the limit: %v", v.Name, err)
			}
		}
	})
}

func TestReadMessageStopsAtTheMessageBoundary(t *testing.T) {
	vectors(t, func(v vector, message []byte) {
		if v.Direction == "packet" {
			return
		}
		for _, b := range [][]byte{message, new(Packer).Compress(nil, message, nil)} {
			var into bytes.Buffer
			from := bufio.NewReader(iotest.OneByteReader(bytes.NewReader(append(b[:len(b):len(b)], "behind"...))))
			if got, err := ReadMessage(&into, from, MaxMessage); err != nil || !bytes.Equal(got, b) {
				t.Errorf("read % x, %v\nwant % x", got, err, b)
			}
			if _, err := ReadMessage(&into, bufio.NewReader(bytes.NewReader(b[:len(b)-1])), MaxMessage); err == nil {
				t.Error("a message without its last byte was read")
			}
			if _, err := ReadMessage(&into, bufio.NewReader(bytes.NewReader(b)), len(b)-1); err != ErrTooLong {
				t.Errorf("one byte more than the limit: %v", err)
			}
		}
	})
}
