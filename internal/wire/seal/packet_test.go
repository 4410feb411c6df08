package seal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
)

// Every combination of layers at the sender and the receiver that has to work: all that
// differs is the policy of keyrings that share a key.
func TestAPacketArrivesAsItWasWhateverIsAroundIt(t *testing.T) {
	for name, version := range versions() {
		for _, label := range []string{"", "x", strings.Repeat("l", MaxLabel)} {
			for _, policies := range [][2]Policy{{Required, Required}, {Required, Preferred}, {Required, Accepted}, {Preferred, Accepted},
				{Accepted, Preferred}, {Accepted, Accepted}} {
				for _, noCompression := range []bool{false, true} {
					from := Config{Keyring: ringOf(t, policies[0], 1), Label: label, NoCompression: noCompression}
					to := Config{Keyring: ringOf(t, policies[1], 2, 1), Label: label}
					sender, receiver := layerOf(t, version, from), layerOf(t, version, to)
					var out, in Buffers
					for _, n := range []int{1, 20, 1400, 60000} {
						message := messageOf(name, n)
						packet := sender.Seal(&out, bytes.Clone(message))
						if len(packet) > n+sender.Overhead() {
							t.Errorf("%s: %d bytes have become %d, with an overhead of %d", name, n, len(packet), sender.Overhead())
						}
						if got := WireOf(packet[0]); got != name {
							t.Errorf("%s: a packet that begins with %#x is of version %q", name, packet[0], got)
						}
						got, drop := receiver.Open(&in, packet)
						if drop != DropNone || !bytes.Equal(got, message) {
							t.Errorf("%s, label of %d, %v to %v, %d bytes: dropped %v", name, len(label), policies[0], policies[1], n, drop)
						}
					}
				}
			}
		}
	}
}

func TestWithNothingConfiguredAPacketOfV2IsItsMessage(t *testing.T) {
	l := layerOf(t, v2Of, Config{})
	var b Buffers
	message := messageOf("v2", 100)
	if packet := l.Seal(&b, message); &packet[0] != &message[0] || len(packet) != 100 {
		t.Error("the message was copied")
	}
	if got, drop := l.Open(&b, message); drop != DropNone || &got[0] != &message[0] || len(got) != 100 {
		t.Error("the packet was copied")
	}
	if l.Overhead() != 0 {
		t.Errorf("the overhead is %d", l.Overhead())
	}
}

// The overhead is part of what a core is told once, and must not depend on what can
// change later.
func TestTheOverheadDoesNotDependOnThePolicy(t *testing.T) {
	for name, version := range versions() {
		k := ringOf(t, Accepted, 1)
		l := layerOf(t, version, Config{Keyring: k})
		before := l.Overhead()
		_ = k.Replace(Required, k.Keys()...)
		if after := l.Overhead(); after != before || before < sealedLen {
			t.Errorf("%s: the overhead was %d and is %d", name, before, after)
		}
	}
}

func TestAPacketThatIsNotForUsIsDroppedWithAReason(t *testing.T) {
	for name, version := range versions() {
		clear, none := Config{NoCompression: true}, (*Keyring)(nil)
		with := func(k *Keyring, label string) Config { return Config{Keyring: k, Label: label, NoCompression: true} }
		one, two := ringOf(t, Required, 1), ringOf(t, Required, 2)
		for _, c := range []struct {
			what     string
			from, to Config
			want     Drop
		}{
			{"clear where encryption is required", clear, with(one, ""), DropUnauthenticated},
			{"encrypted with another key", with(two, ""), with(one, ""), DropKey},
			{"another label", with(none, "a"), with(none, "b"), DropLabel},
			{"no label where there should be one", clear, with(none, "b"), DropLabel},
			{"a label where there should be none", with(none, "a"), clear, DropLabel},
			{"another label, encrypted", with(one, "a"), with(one, "b"), DropLabel},
		} {
			if name == "v2" && c.want == DropLabel {
				continue // there are none
			}
			var out, in Buffers
			message := messageOf(name, 60)
			if name == "v1" {
				message[0] = 4 // not the version of an encrypted packet
			}
			packet := layerOf(t, version, c.from).Seal(&out, message)
			if got, drop := layerOf(t, version, c.to).Open(&in, packet); drop != c.want || got != nil {
				t.Errorf("%s: %s: dropped %v, want %v", name, c.what, drop, c.want)
			}
		}
	}
}

func TestAProxyMayRemoveTheLabelOfAnEncryptedPacket(t *testing.T) {
	k := ringOf(t, Required, 1)
	var out, in Buffers
	packet := layerOf(t, V1, Config{Keyring: k, Label: "pod"}).Seal(&out, messageOf("v1", 60))
	l := layerOf(t, V1, Config{Keyring: k, Label: "pod", SkipInboundLabelCheck: true})
	if got, drop := l.Open(&in, packet[2+len("pod"):]); drop != DropNone || !bytes.Equal(got, messageOf("v1", 60)) {
		t.Errorf("dropped %v", drop)
	}
	other := layerOf(t, V1, Config{Keyring: k, Label: "sea", SkipInboundLabelCheck: true})
	if _, drop := other.Open(&in, packet[2+len("pod"):]); drop != DropKey {
		t.Errorf("the label is not authenticated: %v", drop)
	}
}

// The label of a running cluster is changed member by member.
func TestLabelsMayBeMixedWhileNobodyChecksThem(t *testing.T) {
	for name, version := range versions() {
		for _, labels := range [][2]string{{"", "new"}, {"old", "new"}, {"new", "new"}, {"old", ""}} {
			var out, in Buffers
			from := layerOf(t, version, Config{Label: labels[0], SkipInboundLabelCheck: true})
			to := layerOf(t, version, Config{Label: labels[1], SkipInboundLabelCheck: true})
			if got, drop := to.Open(&in, from.Seal(&out, messageOf(name, 60))); drop != DropNone || !bytes.Equal(got, messageOf(name, 60)) {
				t.Errorf("%s, a packet from %q to %q: dropped %v", name, labels[0], labels[1], drop)
			}
			questions, answers := lines(name)
			if heard, told, dialErr, acceptErr := talk(t, from, to, questions, answers); len(heard) == 0 || len(told) == 0 {
				t.Errorf("%s, a stream from %q to %q: %v, %v", name, labels[0], labels[1], dialErr, acceptErr)
			}
		}
	}
}

// A node without keys takes an encrypted packet of v1 for a message, but it recognizes one of v2.
func TestAnEncryptedPacketOfV2AtANodeWithoutKeysIsCountedAsSuch(t *testing.T) {
	var out, in Buffers
	packet := layerOf(t, v2Of, Config{Keyring: ringOf(t, Required, 1)}).Seal(&out, messageOf("v2", 60))
	if _, drop := layerOf(t, v2Of, Config{}).Open(&in, packet); drop != DropNoKeys {
		t.Errorf("dropped %v", drop)
	}
}

func TestPacketsOfTheOtherVersionAreKnownWhateverIsAroundThem(t *testing.T) {
	cfg := Config{Keyring: ringOf(t, Required, 1), Label: "a"}
	for _, c := range []struct {
		sender, receiver func(Config) (Layer, error)
		message          string
	}{{V1, v2Of, "v1"}, {v2Of, V1, "v2"}} {
		var out, in Buffers
		for _, cfgOut := range []Config{{}, cfg} {
			packet := layerOf(t, c.sender, cfgOut).Seal(&out, messageOf(c.message, 60))
			if got, drop := layerOf(t, c.receiver, cfg).Open(&in, packet); drop != DropVersion || got != nil {
				t.Errorf("a packet of %s at the other version: %v", c.message, drop)
			}
		}
	}
}

// Each byte of an encrypted packet is changed, and it is cut at every length.
func TestADamagedPacketIsNeverOpened(t *testing.T) {
	for name, version := range versions() {
		cfg := Config{Keyring: ringOf(t, Required, 1), Label: "pod"}
		l := layerOf(t, version, cfg)
		var out, in Buffers
		packet := bytes.Clone(l.Seal(&out, messageOf(name, 40)))
		for i := range packet {
			damaged := bytes.Clone(packet)
			damaged[i] ^= 0x20
			if got, drop := l.Open(&in, damaged); drop == DropNone && WireOf(damaged[0]) == name {
				t.Errorf("%s: with byte %d changed it opens as %x", name, i, got)
			}
		}
		for n := range packet {
			if got, drop := l.Open(&in, packet[:n]); drop == DropNone && n > 0 {
				t.Errorf("%s: cut to %d bytes it opens as %x", name, n, got)
			}
		}
	}
}

func checksummed(message []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{v1Checksum}, crc32.ChecksumIEEE(message)), message...)
}

func compressed(message []byte) []byte { return new(wirev1.Packer).Compress(nil, message, nil) }

func TestHostilePacketsOfV1(t *testing.T) {
	alive := append([]byte{4}, "alive"...)
	damaged := checksummed(alive)
	damaged[5]++
	packed := compressed(bytes.Repeat(alive, 20))
	for _, c := range []struct {
		what   string
		packet []byte
		want   []byte // nil: dropped
		drop   Drop
	}{
		{"a checksum", checksummed(alive), alive, DropNone},
		{"a checksum that is wrong", damaged, nil, DropChecksum},
		{"a checksum that is cut is an unknown message", checksummed(nil)[:4], checksummed(nil)[:4], DropNone},
		{"a checksum under a checksum is an unknown message", checksummed(checksummed(alive)), checksummed(alive), DropNone},
		{"compression", packed, bytes.Repeat(alive, 20), DropNone},
		{"compression under a checksum", checksummed(packed), bytes.Repeat(alive, 20), DropNone},
		{"compression that is cut", packed[:len(packed)-3], nil, DropCompression},
		{"compression of nothing", compressed(nil), []byte{}, DropNone},
		{"compression that is no map", []byte{v1Compress, 0x93, 1, 2, 3}, nil, DropCompression},
		{"compression without a map", []byte{v1Compress}, nil, DropCompression},
		{"another algorithm", bytes.Replace(packed, []byte("Algo\x00"), []byte("Algo\x02"), 1), nil, DropCompression},
		{"LZW that is none", append([]byte{v1Compress, 0x81, 0xa3}, "Buf\xa4\xff\xff\xff\xff"...), nil, DropCompression},
		{"a bomb of 80 MiB", compressed(make([]byte, 80<<20)), nil, DropCompression},
		{"as much as may be", compressed(make([]byte, maxExpanded)), make([]byte, maxExpanded), DropNone},
		{"a byte more", compressed(make([]byte, maxExpanded+1)), nil, DropCompression},
		{"a bomb in a bomb is left to the codec", compressed(compressed(make([]byte, 1<<20))), compressed(make([]byte, 1<<20)), DropNone},
		{"nothing", nil, []byte{}, DropNone},
	} {
		var b Buffers
		got, drop := layerOf(t, V1, Config{}).Open(&b, c.packet)
		if drop != c.drop || !bytes.Equal(got, c.want) {
			t.Errorf("%s: %.80x, dropped %v, want %.80x, %v", c.what, got, drop, c.want, c.drop)
		}
	}
}

// paddedOf is a packet of encryption version 0 with any plaintext.
func paddedOf(t *testing.T, k *Keyring, plain []byte) []byte {
	t.Helper()
	return k.load().seal([]byte{v1Padded}, nil, new(counter).next, plain)
}

func TestPaddingIsChecked(t *testing.T) {
	k := ringOf(t, Required, 1)
	l := layerOf(t, V1, Config{Keyring: k})
	for _, c := range []struct {
		what  string
		plain string
		want  string
	}{
		{"one byte of padding", "\x04fourteen bytes\x01", "\x04fourteen bytes"},
		{"a block of padding", strings.Repeat("\x04", 16) + strings.Repeat("\x10", 16), strings.Repeat("\x04", 16)},
		{"no block", "\x04four\x01", ""},
		{"no padding", "\x04fourteen bytes\x00", ""},
		{"more padding than a block", "\x04fourteen bytes\x11", ""},
		{"nothing", "", ""},
	} {
		var b Buffers
		got, drop := l.Open(&b, paddedOf(t, k, []byte(c.plain)))
		if want := DropKey; string(got) != c.want || (c.want == "") != (drop == want) {
			t.Errorf("%s: %q, dropped %v", c.what, got, drop)
		}
	}
}

func TestALabelThatIsTooLongIsAnError(t *testing.T) {
	if _, err := V1(Config{Label: strings.Repeat("x", MaxLabel+1)}); err == nil {
		t.Error("it is taken")
	}
}

func TestOneByteTellsTheVersion(t *testing.T) {
	count := map[string]int{}
	for first := range 256 {
		count[WireOf(byte(first))]++
	}
	if count["v1"] != 15 || count["v2"] != 3 || count[""] != 238 {
		t.Errorf("the first bytes are divided %v", count)
	}
}

func TestSealingAndOpeningAllocateNothing(t *testing.T) {
	for name, version := range versions() {
		for what, cfg := range map[string]Config{
			"plain": {NoCompression: true}, "encrypted": {Keyring: ringOf(t, Required, 1), Label: "pod", NoCompression: true},
		} {
			l := layerOf(t, version, cfg)
			message := messageOf(name, 300)
			var out, in Buffers
			allocs := testing.AllocsPerRun(50, func() {
				if _, drop := l.Open(&in, l.Seal(&out, message)); drop != DropNone {
					t.Error(drop)
				}
			})
			if allocs != 0 {
				t.Errorf("%s, %s: %v allocations", name, what, allocs)
			}
		}
	}
}
