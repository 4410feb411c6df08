package seal

import (
	"bufio"
	"bytes"
	"errors"
	"net"

	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/transport"
)

// MaxLabel is the longest label, in bytes: its length is one byte on the wire.
const MaxLabel = 255

// Config says what is around messages on memberlist's wire.
type Config struct {
	// Keyring has the keys; nil: nothing is encrypted, and nothing encrypted can be read. It may
	// change while it is used.
	Keyring *Keyring
	// Label keeps clusters apart that meet by accident, or that share a port behind a proxy. It precedes
	// every packet and stream in clear, and is authenticated when these are encrypted. At most MaxLabel bytes.
	Label string
	// SkipInboundLabelCheck takes packets and streams with any label, or with none. It is for
	// proxies that remove the label, and for a running cluster that gets another one.
	SkipInboundLabelCheck bool
	// NoCompression sends without compressing. Compressed messages are still read.
	NoCompression bool
	// Snappy reads what others have compressed with snappy; nil: that is refused. SendSnappy says that we
	// compress with it, too, and not with LZW.
	Snappy     wirev1.Snappy
	SendSnappy bool
}

// A Layer is what one gossip version puts around the messages of a node, between the
// codec and the network: label, encryption, checksum, compression. [V1] and [V2] make
// one. All methods may be called concurrently, with different Buffers.
type Layer interface {
	// Overhead is the most that Seal makes a packet longer, in bytes. It does not
	// change while the keyring does.
	Overhead() int

	// Seal returns the packet that carries a message: message itself, or something in b until that is
	// used again.
	Seal(b *Buffers, message []byte) (packet []byte)

	// Open returns the message that a packet carries. If drop is not [DropNone], there
	// is no message, and drop says why. The message is part of packet, or in b until
	// that is used again. A packet of the other gossip version is [DropVersion],
	// whatever is around it. A packet of neither version may be returned as it is, for
	// the codec to judge.
	Open(b *Buffers, packet []byte) (message []byte, drop Drop)

	// Private reports whether only who has a key can send us anything.
	Private() bool

	// Stream returns the framing of one stream. Zero fields of limits mean the defaults.
	// dialled says that we have opened the stream. The errors of [Framing] may be a
	// *[RejectedError]. Its messages are in b, which nothing else may use until the last
	// of them has been used.
	Stream(b *Buffers, conn net.Conn, limits transport.Limits, dialled bool) Framing
}

// A Framing is how messages follow each other on a stream, in both directions. It belongs to one
// conversation, and is not for concurrent use.
type Framing interface {
	// Write sends one message, whose parts follow each other. It does not keep them. In clear, the second part and those
	// after it are not copied.
	Write(parts ...[]byte) error
	// Next returns the next message that arrives. It is valid until the next call. The error is
	// [io.EOF] if the stream ended between messages.
	Next() ([]byte, error)
}

// ErrTooLarge means that a message, or a whole stream, is larger than its limit.
var ErrTooLarge = errors.New("seal: too large")

// Buffers are the memory that Seal, Open and a stream work in. The zero value is ready.
// They belong to one goroutine at a time, and grow to the size of what they are used for,
// so that nothing is allocated later.
type Buffers struct {
	plain      []byte // decrypted
	expanded   []byte // decompressed
	compressed []byte
	packer     wirev1.Packer
	packet     []byte // sealed
	additional []byte // authenticated with the ciphertext, not part of it

	// Only for TCP connections:
	in      *bufio.Reader
	message bytes.Buffer // as it was received
}

// MaxKept is how large a buffer may be to be kept for the next stream. Bytes.
const MaxKept = 64 << 10

// Trim lets go of memory that only long messages need. When many nodes join at once, each has brought one.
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

// reader reads from conn, at least size bytes at a time.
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

// crypt is what the layers of both wires have in common.
type crypt struct {
	keyring *Keyring
	nonce   func([]byte)
	seen    *window // of packets
	opened  *window // of streams: of their first frames
	queried *window // the same for streams with a read-only key
}

// Private is part of [Layer].
func (c *crypt) Private() bool {
	r := c.keyring.load()
	return r != nil && r.policy == Required
}

func newCrypt(keys *Keyring) crypt {
	return crypt{
		keyring: keys, nonce: new(counter).next, seen: newWindow(maxLate), opened: newWindow(maxLateStreams),
		queried: newWindow(maxLate),
	}
}
