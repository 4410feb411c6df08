package seal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/nekton-go/nekton/transport"
)

// v1 is the layer of memberlist's wire protocol. A packet has these optional parts, from the outside in:
//
//	label        f4 | length | label
//	encryption   version | nonce (12) | ciphertext | tag (16)
//	checksum     0c | CRC-32 of what follows (4)
//	compression  09 | map of algorithm and bytes
//
// The additional data of the encryption is the label.
type v1 struct {
	crypt
	cfg    Config
	header []byte // the encoded label
}

// V1 returns the layer of memberlist's wire protocol. It fails if the label is too long.
func V1(cfg Config) (Layer, error) {
	l := &v1{crypt: newCrypt(cfg.Keyring), cfg: cfg}
	l.nonce = randomNonce // as in memberlist; a counter would repeat after a virtual machine is restored
	if len(cfg.Label) > MaxLabel {
		return nil, fmt.Errorf("the label has %d bytes, the limit is %d", len(cfg.Label), MaxLabel)
	}
	if cfg.Label != "" {
		l.header = append([]byte{v1Label, byte(len(cfg.Label))}, cfg.Label...)
	}
	return l, nil
}

// The message types of memberlist that a layer has to know.
const (
	v1Compress  = 9
	v1Encrypt   = 10
	v1Checksum  = 12
	v1ErrorType = 13
)

const (
	// v1Padded is the encryption version with PKCS #7 padding, which members of protocol version 1 send. It is accepted, but never sent.
	v1Padded = 0
	// v1Plain is the version without padding.
	v1Plain = 1

	v1Block       = 16
	v1ChecksumLen = 5
)

// minCompressible is the size in bytes from which a packet is compressed. A ping or a single update would shrink by a few bytes at most.
const minCompressible = 200

// maxExpanded limits the decompressed size of a packet, in bytes, unless Config.MaxPacket is larger.
const maxExpanded = 2 << 20

// maxKeptExpanded is the capacity in bytes up to which the buffer for decompressed packets is kept. A non-member can make it grow further.
const maxKeptExpanded = 2 * transport.MaxPacket

func (l *v1) Overhead() int {
	n := len(l.header)
	if l.keyring != nil {
		n += sealedLen
	}
	return n
}

func (l *v1) Seal(b *Buffers, message []byte) []byte {
	if !l.cfg.NoCompression && len(message) >= minCompressible {
		if short := l.shorten(b, message); len(short) < len(message) {
			message = short
		}
	}
	ring := l.keyring.load()
	if !ring.encrypts() {
		if len(l.header) == 0 {
			return message
		}
		b.packet = append(append(b.packet[:0], l.header...), message...)
		return b.packet
	}
	b.additional = append(b.additional[:0], l.cfg.Label...)
	b.packet = append(append(b.packet[:0], l.header...), v1Plain)
	b.packet = ring.seal(b.packet, b.additional, l.nonce, message)
	return b.packet
}

// shorten compresses a message.
func (l *v1) shorten(b *Buffers, message []byte) []byte {
	snappy := l.cfg.Snappy
	if !l.cfg.SendSnappy {
		snappy = nil
	}
	b.compressed = b.packer.Compress(b.compressed[:0], message, snappy)
	return b.compressed
}

// cutLabel checks and removes the label of a packet.
//
//	f4 | length | label | rest
func (l *v1) cutLabel(packet []byte) (rest []byte, ok bool) {
	if len(packet) == 0 || packet[0] != v1Label {
		return packet, l.cfg.Label == "" || l.cfg.SkipInboundLabelCheck
	}
	if len(packet) < 2 || packet[1] == 0 || len(packet) < 2+int(packet[1]) {
		return nil, false
	}
	end := 2 + int(packet[1])
	return packet[end:], string(packet[2:end]) == l.cfg.Label || l.cfg.SkipInboundLabelCheck
}

func (l *v1) Open(b *Buffers, packet []byte) ([]byte, Drop) {
	if len(packet) > 0 && WireOf(packet[0]) == Nekton {
		return nil, DropVersion
	}
	message, ok := l.cutLabel(packet)
	if !ok {
		return nil, DropLabel
	}
	if ring := l.keyring.load(); ring != nil {
		b.additional = append(b.additional[:0], l.cfg.Label...)
		switch plain, ok := openV1(ring, b.plain[:0], message, b.additional); {
		case ok:
			b.plain, message = plain, plain
		case ring.demands():
			if len(message) > 0 && message[0] <= v1Plain {
				return nil, DropKey
			}
			return nil, DropUnauthenticated
		}
	}
	if len(message) >= v1ChecksumLen && message[0] == v1Checksum {
		if binary.BigEndian.Uint32(message[1:]) != crc32.ChecksumIEEE(message[v1ChecksumLen:]) {
			return nil, DropChecksum
		}
		message = message[v1ChecksumLen:]
	}
	if len(message) == 0 || message[0] != v1Compress {
		return message, DropNone
	}
	// A message that was compressed twice is left to the codec, which rejects it.
	expanded, err := b.packer.Decompress(b.expanded[:0], message, max(maxExpanded, l.cfg.MaxPacket), l.cfg.Snappy, nil)
	if err != nil {
		return nil, DropCompression
	}
	if cap(expanded) <= maxKeptExpanded {
		b.expanded = expanded
	}
	return expanded, DropNone
}

// openV1 decrypts a packet or a TCP message that begins with its encryption version, and appends the plaintext to dst.
func openV1(r *ring, dst, sealed, additional []byte) (plain []byte, ok bool) {
	if len(sealed) == 0 || sealed[0] > v1Plain {
		return nil, false
	}
	start := len(dst)
	if plain, ok = r.open(dst, sealed[1:], additional); !ok || sealed[0] == v1Plain {
		return plain, ok
	}
	// Each byte of the padding is its length, 1 to 16.
	n := len(plain) - start
	if n == 0 || n%v1Block != 0 {
		return nil, false
	}
	padding := int(plain[len(plain)-1])
	if padding == 0 || padding > v1Block || padding > n {
		return nil, false
	}
	return plain[:len(plain)-padding], true
}
