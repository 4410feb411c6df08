package seal

import (
	"bytes"
	"testing"
)

func TestMemberlistsNoncesAreRandom(t *testing.T) {
	var keys Keyring
	if err := keys.SetList([][]byte{[]byte("0123456789abcdef")}); err != nil {
		t.Fatal(err)
	}
	layer, _ := V1(Config{Keyring: &keys})
	const packets = 100
	prefixes := map[string]bool{}
	for range packets {
		prefixes[string(layer.Seal(new(Buffers), []byte("message"))[1:9])] = true
	}
	if len(prefixes) != packets {
		t.Errorf("the nonces of %d packets have %d prefixes", packets, len(prefixes))
	}
}

func TestAPacketMayExpandToTheSizeThatMembersFill(t *testing.T) {
	for _, c := range []struct {
		maxPacket, size int
		want            Drop
	}{
		{1400, maxExpanded, DropNone},
		{1400, maxExpanded + 1, DropCompression},
		{3 << 20, 3 << 20, DropNone},
		{3 << 20, 3<<20 + 1, DropCompression},
	} {
		layer, _ := V1(Config{MaxPacket: c.maxPacket})
		packet := layer.Seal(new(Buffers), bytes.Repeat([]byte{8}, c.size))
		if _, got := layer.Open(new(Buffers), packet); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
