package seal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/transport"
)

// v1Stream frames a TCP connection of memberlist's wire protocol, which carries one message in each direction:
//
//	dialer     [ f4 | length | label ] [ encryption ] [ compression ] message
//	acceptor                           [ encryption ] [ compression ] message
//
//	encryption:  0a | length (4) | version | nonce (12) | ciphertext | tag (16)
//
// Each end decides for itself whether to encrypt and compress. The additional data of the encryption is the 5-byte header and the label,
// although the acceptor does not send the label. If the acceptor cannot decrypt or decompress a message, it answers with an error, which it
// encrypts and compresses like any other message.
type v1Stream struct {
	layer   *v1
	b       *Buffers
	conn    net.Conn
	r       *bufio.Reader
	limit   int    // bytes of a message, both as received and decompressed
	rights  Rights // of the peer
	dialled bool
	wrote   bool
	read    bool
}

// v1ReadAhead is how many bytes are read at a time. A plaintext message does not announce its length.
const v1ReadAhead = 4 << 10

func (l *v1) Stream(b *Buffers, conn net.Conn, limits transport.Limits, dialled bool) Framing {
	s := &v1Stream{layer: l, b: b, conn: conn, r: b.reader(conn, v1ReadAhead), dialled: dialled, limit: wirev1.MaxMessage}
	if limits.Stream > 0 {
		s.limit = int(min(limits.Stream, math.MaxInt32))
	}
	return s
}

// Write sends this end's only message.
func (s *v1Stream) Write(parts ...[]byte) error {
	if s.dialled && !s.wrote && len(s.layer.header) > 0 {
		if _, err := s.conn.Write(s.layer.header); err != nil {
			return fmt.Errorf("seal: send the label: %w", err)
		}
	}
	s.wrote = true
	if !s.layer.cfg.NoCompression {
		if len(parts) > 1 {
			parts = [][]byte{slices.Concat(parts...)}
		}
		parts = [][]byte{s.layer.shorten(s.b, parts[0])}
	}
	size := length(parts)
	if ring := s.layer.keyring.load(); ring.encrypts() {
		size += sealedLen
		head := binary.BigEndian.AppendUint32([]byte{v1Encrypt}, uint32(size))
		s.b.packet = append(slices.Grow(s.b.packet[:0], len(head)+size), head...)
		s.b.packet = ring.seal(append(s.b.packet, v1Plain), append(head, s.layer.cfg.Label...), s.layer.nonce, parts...)
		parts = [][]byte{s.b.packet}
	}
	return send(s.conn, size, parts...)
}

// length returns the total size of the parts.
func length(parts [][]byte) (size int) {
	for _, part := range parts {
		size += len(part)
	}
	return size
}

// send writes the parts of a message. Its size appears only in the error.
func send(conn net.Conn, size int, parts ...[]byte) error {
	for _, part := range parts {
		if _, err := conn.Write(part); err != nil {
			return fmt.Errorf("seal: send a message of %d bytes: %w", size, err)
		}
	}
	return nil
}

// Next returns the peer's only message, and then io.EOF.
func (s *v1Stream) Next() ([]byte, error) {
	if s.read {
		return nil, io.EOF
	}
	s.read = true
	if !s.dialled {
		if err := s.cutLabel(); err != nil {
			return nil, err
		}
	}
	first, err := s.r.Peek(1)
	if err != nil {
		return nil, err // io.EOF if the peer has sent nothing
	}
	if why := foreign(first[0], Memberlist); why != DropNone {
		return nil, reject(s.conn.RemoteAddr(), why)
	}
	ring, room := s.layer.keyring.load(), roomOf(s.conn)
	var message []byte
	switch {
	case first[0] == v1Encrypt && ring == nil:
		return nil, s.reject(DropNoKeys, "the message is encrypted, and encryption is not configured here")
	case first[0] == v1Encrypt:
		if message, err = s.decrypt(); err != nil {
			return nil, err
		}
		room, s.rights = nil, Member // the budget for unauthenticated peers does not apply
	case ring.demands():
		return nil, s.reject(DropUnauthenticated, "encryption is configured, and the message is not encrypted")
	default:
		message, err = wirev1.ReadMessage(&s.b.message, s.r, s.limit)
		switch {
		case errors.Is(err, wirev1.ErrTooLong):
			return nil, fmt.Errorf("%w: %w", ErrTooLarge, err)
		case errors.Is(err, wirev1.ErrMalformed):
			return nil, reject(s.conn.RemoteAddr(), DropProtocol)
		case err != nil:
			return nil, err
		}
	}
	if message[0] != v1Compress {
		return message, nil
	}
	message, err = s.b.packer.Decompress(s.b.expanded[:0], message, s.limit, s.layer.cfg.Snappy, room)
	if errors.Is(err, transport.ErrTooManyStrangers) {
		return nil, err
	}
	if err != nil || len(message) == 0 {
		if s.dialled {
			return nil, reject(s.conn.RemoteAddr(), DropCompression)
		}
		return nil, s.reject(DropCompression, "the message cannot be decompressed")
	}
	s.b.expanded = message
	return message, nil
}

// roomOf returns the connection's function that reserves memory for decompressing an unauthenticated message, or nil.
func roomOf(conn net.Conn) func(bytes int) error {
	if sniffed, ok := conn.(*sniffedConn); ok {
		conn = sniffed.Conn
	}
	if limited, ok := conn.(interface{ Expand(bytes int) error }); ok {
		return limited.Expand
	}
	return nil
}

// cutLabel checks and consumes the label of an inbound connection. A wrong label gets no answer.
func (s *v1Stream) cutLabel() error {
	first, err := s.r.Peek(1)
	if err != nil {
		return err
	}
	if first[0] != v1Label {
		if s.layer.cfg.Label != "" && !s.layer.cfg.SkipInboundLabelCheck {
			return reject(s.conn.RemoteAddr(), DropLabel)
		}
		return nil
	}
	head := make([]byte, 2)
	if _, err := io.ReadFull(s.r, head); err != nil {
		return truncated(err)
	}
	label := make([]byte, head[1])
	if _, err := io.ReadFull(s.r, label); err != nil {
		return truncated(err)
	}
	if len(label) == 0 || string(label) != s.layer.cfg.Label && !s.layer.cfg.SkipInboundLabelCheck {
		return reject(s.conn.RemoteAddr(), DropLabel)
	}
	return nil
}

// decrypt reads and decrypts a message, and rejects a replay.
func (s *v1Stream) decrypt() ([]byte, error) {
	head := make([]byte, 5)
	if _, err := io.ReadFull(s.r, head); err != nil {
		return nil, truncated(err)
	}
	size := int64(binary.BigEndian.Uint32(head[1:]))
	if size > int64(s.limit) {
		return nil, fmt.Errorf("%w: a message of %d bytes", ErrTooLarge, size)
	}
	sealed, err := s.b.receive(size)
	if err != nil {
		return nil, err
	}
	ring := s.layer.keyring.load() // only now, since a key may have been removed while the message was arriving
	if ring == nil {
		return nil, s.reject(DropNoKeys, "the message is encrypted, and encryption is not configured here")
	}
	plain, ok := openV1(ring, s.b.plain[:0], sealed, append(head, s.layer.cfg.Label...))
	if !ok || len(plain) == 0 {
		return nil, s.reject(DropKey, "no key of ours decrypts the message")
	}
	if !s.layer.opened.isNew(sealed[1 : 1+nonceLen]) {
		return nil, reject(s.conn.RemoteAddr(), DropReplayed)
	}
	s.b.plain = plain
	return plain, nil
}

// reject returns the error that ends the connection. An acceptor also tells the dialer why its message cannot be read.
func (s *v1Stream) reject(drop Drop, why string) error {
	rejected := reject(s.conn.RemoteAddr(), drop)
	if s.dialled {
		return rejected
	}
	if err := s.Write(wirev1.AppendError(nil, why)); err != nil {
		return errors.Join(rejected, err)
	}
	_, _ = io.CopyN(io.Discard, s.r, int64(s.limit)) // until the peer hangs up: closing with unread bytes may discard the answer
	return rejected
}
