package memberlist

import (
	"encoding/binary"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
)

// Without a key, everybody can send a few bytes that claim to be compressed. They must not take memory for what they
// announce, nor much for what they expand to, even if the sender does not read the answer.
func TestStrangersTakeNoMemoryByCompression(t *testing.T) {
	skipIfShort(t)
	lie := append(binary.AppendUvarint(nil, 40<<20-1), 0xfc, 1, 2, 3)
	snappy := append(append([]byte{9, 0x82, 0xa4}, "Algo\x01\xa3Buf"...), append([]byte{0xa0 + byte(len(lie))}, lie...)...)
	const size = 18 << 20
	table := append(binary.BigEndian.AppendUint32([]byte("\x06\x82\xa5Nodes\x00\xacUserStateLen\xd2"), size), make([]byte, size)...)
	for _, c := range []struct {
		what        string
		message     []byte
		held, taken int64 // MB, at most
	}{
		{"a table with 18 MB of zeros", new(wirev1.Packer).Compress(nil, table, nil), 48, 400},
		{"snappy that announces 40 MB", snappy, 4, 16},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := new(wire)
			a, host := w.start(t, "a", nil), w.NewTransport("stranger")
			before := memory()
			for range 10 {
				conn, err := host.DialTimeout(a.LocalNode().Address(), time.Second)
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				go func() { _, _ = conn.Write(c.message) }()
			}
			synctest.Wait()
			after := memory()
			held, taken := int64(after.HeapAlloc-before.HeapAlloc)>>20, int64(after.TotalAlloc-before.TotalAlloc)>>20
			if held > c.held || taken > c.taken {
				t.Errorf("%s: 10 streams of %d bytes hold %d MB, and took %d MB", c.what, len(c.message), held, taken)
			}
		})
	}
}

// A delegate may take its time. Meanwhile others cannot fill the memory with packets.
func TestMessagesThatWaitTakeLimitedMemory(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		w, p := new(wire), newProgram("")
		p.wait = make(chan struct{})
		a, b := w.start(t, "a", p.attach), w.start(t, "b", func(c *Config) { c.EnableCompression = false })
		text, before := make([]byte, 1<<20), memory()
		for range 200 {
			if err := b.SendBestEffort(a.LocalNode(), text); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if held := int64(memory().HeapAlloc-before.HeapAlloc) >> 20; held > 80 {
			t.Errorf("200 messages of 1 MiB hold %d MB", held)
		}
		close(p.wait)
	})
}

func memory() (m runtime.MemStats) {
	runtime.GC() // twice, since pools keep their content once
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}
