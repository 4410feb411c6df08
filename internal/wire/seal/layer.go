package seal

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"net"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/transport"
)

// MaxLabel is the longest label, in bytes: its length is one byte on the wire.
const MaxLabel = 255

// Config configures the layer of memberlist's wire protocol.
type Config struct {
	// Keyring holds the keys, and may change while it is used. If it is nil, nothing is encrypted or decrypted.
	Keyring *Keyring
	// Label separates clusters that meet by accident, or that share a port behind a proxy. It precedes every packet and connection in
	// plaintext, and is authenticated if they are encrypted. It has at most MaxLabel bytes.
	Label string
	// SkipInboundLabelCheck accepts any label, or none. It is for proxies that remove the label, and for changing that of a running cluster.
	SkipInboundLabelCheck bool
	// NoCompression sends messages uncompressed. Compressed messages are still accepted.
	NoCompression bool
	// MaxPacket is the size in bytes up to which members fill their packets, before compression.
	MaxPacket int
	// Snappy decompresses Snappy messages, which are rejected if it is nil. SendSnappy also compresses with it, instead of LZW.
	Snappy     wirev1.Snappy
	SendSnappy bool
}

// A Layer wraps a node's messages for one wire protocol: label, encryption, checksum, compression. [V1] and [V2] return one. All methods
// may be called concurrently, with different Buffers.
type Layer interface {
	// Overhead returns the most bytes that Seal adds to a message. Changes of the keyring do not affect it.
	Overhead() int

	// Seal returns the packet that carries a message. It is message itself, or valid until b is used again.
	Seal(b *Buffers, message []byte) (packet []byte)

	// Open returns the message in a packet, or the reason why the packet is dropped. The message is part of packet, or valid until b is used
	// again. A packet of the other wire protocol is [DropVersion]. One of neither protocol may be returned unchanged, even if encryption is
	// required: the codec rejects it.
	Open(b *Buffers, packet []byte) (message []byte, drop Drop)

	// Private reports whether the layer accepts only traffic that was encrypted with one of its keys.
	Private() bool

	// KeysDigest identifies the current keys, their order and the policy.
	KeysDigest() KeysDigest

	// KeyUses is [Keyring.Uses].
	KeyUses() uint64

	// Stream returns the framing of one TCP connection. Zero fields of limits mean the defaults, and dialled says that this node has opened
	// the connection. The framing's errors may be a *[RejectedError]. Its messages are in b, which the caller must not use for anything else
	// until it is done with the last of them.
	Stream(b *Buffers, conn net.Conn, limits transport.Limits, dialled bool) Framing
}

// A Framing reads and writes the messages of one TCP connection. It is not safe for concurrent use.
type Framing interface {
	// Write sends the concatenated parts as one message. It does not retain them, and copies only the first if it sends plaintext
	// uncompressed.
	Write(parts ...[]byte) error
	// Next returns the next message, which is valid until the next call. The error is [io.EOF] if the connection ended between messages.
	Next() ([]byte, error)
}

// ErrTooLarge means that a message, or all messages of a connection together, exceed a limit.
var ErrTooLarge = errors.New("seal: too large")

// Buffers are the scratch memory of Seal, Open and a Framing. The zero value is ready for use. They belong to one goroutine at a time, and
// keep their capacity, so that later calls do not allocate.
type Buffers struct {
	plain      []byte // decrypted
	expanded   []byte // decompressed
	compressed []byte
	packer     wirev1.Packer
	packet     []byte // sealed
	additional []byte // GCM's additional data

	// Only for TCP connections:
	in      *bufio.Reader
	message bytes.Buffer // as it was received
}

// MaxKept is the capacity in bytes up to which a buffer is kept for the next connection.
const MaxKept = 64 << 10

// Trim frees the buffers that have grown beyond MaxKept. Otherwise each node of a mass join would leave a large one behind.
func (b *Buffers) Trim() {
	for _, buffer := range []*[]byte{&b.plain, &b.expanded, &b.compressed, &b.packet} {
		if cap(*buffer) > MaxKept {
			*buffer = nil
		}
	}
	if b.message.Cap() > MaxKept {
		b.message = bytes.Buffer{}
	}
	b.packer.Trim(MaxKept)
}

// reader returns a reader of conn with a buffer of at least size bytes.
func (b *Buffers) reader(conn net.Conn, size int) *bufio.Reader {
	if b.in == nil || b.in.Size() < size {
		b.in = bufio.NewReaderSize(conn, size)
	} else {
		b.in.Reset(conn)
	}
	return b.in
}

// receive reads the next size bytes of the connection. Memory grows as they arrive, whatever size the peer has announced.
func (b *Buffers) receive(size int64) ([]byte, error) {
	b.message.Reset()
	if err := wirev1.Fill(&b.message, b.in, size); err != nil {
		return nil, truncated(err)
	}
	return b.message.Bytes(), nil
}

// crypt is the encryption state that the layers of both wire protocols share.
type crypt struct {
	keyring *Keyring
	nonce   func([]byte)
	seen    *window // the nonces of packets
	opened  *window // the nonces of the first encrypted frames of inbound connections; on memberlist's protocol, of all messages
	queried *window // the same for connections with a read-only key
}

// Private is part of [Layer].
func (c *crypt) Private() bool {
	r := c.keyring.load()
	return r != nil && r.policy == Required
}

// KeyUses is part of [Layer].
func (c *crypt) KeyUses() uint64 { return c.keyring.Uses() }

// A KeysDigest is a hash of the state of a keyring. It is zero without keys.
type KeysDigest [sha256.Size]byte

// KeysDigest is part of [Layer].
func (c *crypt) KeysDigest() KeysDigest {
	r := c.keyring.load()
	if r == nil {
		return KeysDigest{}
	}
	state := []byte{byte(r.policy)}
	for _, k := range r.keys {
		state = append(state, byte(len(k.secret)))
		state = append(state, k.secret...)
	}
	return sha256.Sum256(state)
}

func newCrypt(keys *Keyring) crypt {
	return crypt{
		keyring: keys, nonce: new(counter).next, seen: newWindow(maxLate), opened: newWindow(maxLateStreams),
		queried: newWindow(maxLate),
	}
}
