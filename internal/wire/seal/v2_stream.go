package seal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/transport"
)

// v2Stream frames a TCP connection. The dialer begins in plaintext or encrypted, as its policy says. From the first encrypted frame on,
// both ends encrypt. An acceptor whose policy is to encrypt does so in its response to a plaintext frame too, because that dialer may have
// no key, and must not read the response.
//
//	dialer     frame  …  frame
//	acceptor   frame  …  frame
//
//	frame:     c6 | length (4) | message                               plaintext
//	           c1 | length (4) | nonce (12) | ciphertext | tag (16)    encrypted
//	           c1 | 00000001   | reason                                a refusal
//
// The additional data of an encrypted frame is its 5-byte header, its sender (0 the dialer, 1 the acceptor), its number among the frames of
// both ends, and the tag of the previous encrypted frame. A frame is therefore valid at only one position of one connection: if an attacker
// modifies, removes, repeats or reflects it, the connection ends. The acceptor checks the nonce of the first encrypted frame against its
// replay window.
//
// Both ends reload their keys for each frame of the dialer, and use the same keys for the response to it. So a removed key stops working on
// open connections, and a request that was accepted is still answered.
//
// A refusal tells the dialer why the acceptor stops reading. It is not authenticated, but a forged one only ends the connection, which an
// attacker on the path can do anyway.
type v2Stream struct {
	layer   *v2
	ring    *ring // the keys at the dialer's latest frame
	b       *Buffers
	conn    net.Conn
	in      *bufio.Reader
	left    int64 // bytes that may still be received
	dialled bool

	rights Rights // of the peer
	begun  bool   // the first frame has decided sealed
	sealed bool   // this end encrypts, and requires the peer's further frames to be encrypted

	number     uint32       // of the next frame
	before     [tagLen]byte // the tag of the previous encrypted frame
	additional []byte
}

// frameHeader is the size of a frame's type and length, in bytes.
const frameHeader = 5

// readAhead is how many bytes are read at a time, so that one system call brings a whole short frame.
const readAhead = 512

// refusalLen is the length field of a refusal. Every encrypted frame is longer.
const refusalLen = 1

func (l *v2) Stream(b *Buffers, conn net.Conn, limits transport.Limits, dialled bool) Framing {
	return &v2Stream{layer: l, b: b, conn: conn, in: b.reader(conn, readAhead), left: limits.WithDefaults().Stream, dialled: dialled}
}

// Write sends one message. The dialer encrypts it if the connection is already encrypted, or its policy says so.
func (s *v2Stream) Write(parts ...[]byte) error {
	s.b.packet = s.b.packet[:0]
	size := length(parts)
	if s.dialled {
		s.ring = s.layer.keyring.load()
		s.begun, s.sealed = true, s.sealed || s.ring.encrypts()
	}
	if s.sealed && s.ring == nil {
		return s.reject(DropNoKeys)
	}
	if !s.sealed {
		s.number++
		s.b.packet = binary.BigEndian.AppendUint32(append(s.b.packet, v2Frame), uint32(size))
		if len(parts) > 0 { // so that one call writes a short message
			s.b.packet, parts = append(s.b.packet, parts[0]...), parts[1:]
		}
		return send(s.conn, size, append([][]byte{s.b.packet}, parts...)...)
	}
	size += nonceLen + tagLen
	s.b.packet = binary.BigEndian.AppendUint32(append(slices.Grow(s.b.packet, frameHeader+size), v2Sealed), uint32(size))
	s.authenticate(uint32(size), s.dialled)
	s.b.packet = s.ring.seal(s.b.packet, s.additional, s.layer.nonce, parts...)
	s.chain(s.b.packet)
	return send(s.conn, size, s.b.packet)
}

// Next returns the peer's next message.
func (s *v2Stream) Next() ([]byte, error) {
	first, frame, err := s.frame()
	if err != nil {
		return nil, err
	}
	if !s.dialled {
		s.ring = s.layer.keyring.load()
	}
	sealed := first == v2Sealed
	if sealed && len(frame) == refusalLen {
		return nil, s.refused(Drop(frame[0]))
	}
	switch {
	case sealed && s.ring == nil:
		return nil, s.reject(DropNoKeys)
	case s.rights == Reads: // a read-only client may send only one frame
		return nil, s.reject(DropKey)
	case !sealed && (s.ring.demands() || s.begun && s.sealed):
		return nil, s.reject(DropUnauthenticated)
	}
	s.begun, s.sealed = true, sealed || s.ring.encrypts()
	if !sealed {
		s.number++
		return frame, nil
	}
	s.authenticate(uint32(len(frame)), !s.dialled)
	plain, ok := s.ring.open(s.b.plain[:0], frame, s.additional)
	if !ok {
		plain, ok = s.openForReader(frame)
	} else {
		s.rights = Member
	}
	if !ok {
		return nil, s.reject(DropKey)
	}
	if s.before == [tagLen]byte{} && !s.dialled && !s.replayWindow().isNew(frame[:nonceLen]) {
		return nil, s.reject(DropReplayed)
	}
	s.b.plain = plain
	s.chain(frame)
	return plain, nil
}

// replayWindow returns the window for the first frame. A read-only client chooses its nonces freely, so in the window of the members it
// could mark a member's future nonces as replays.
func (s *v2Stream) replayWindow() *window {
	if s.rights == Reads {
		return s.layer.queried
	}
	return s.layer.opened
}

// frame reads the next frame, and returns its first byte and its payload.
func (s *v2Stream) frame() (first byte, payload []byte, err error) {
	var header [frameHeader]byte
	if header[0], err = s.in.ReadByte(); err != nil {
		return 0, nil, err // io.EOF between frames
	}
	if why := foreign(header[0], Nekton); why != DropNone { // the peer may send no more, so the header is not awaited
		if why == DropVersion && !s.dialled {
			s.answerMemberlist()
		}
		return 0, nil, reject(s.conn.RemoteAddr(), why)
	}
	if _, err := io.ReadFull(s.in, header[1:]); err != nil {
		return 0, nil, truncated(err)
	}
	size := int64(binary.BigEndian.Uint32(header[1:]))
	if s.left -= size + frameHeader; s.left < 0 {
		return 0, nil, fmt.Errorf("%w: a frame of %d bytes", ErrTooLarge, size)
	}
	payload, err = s.b.receive(size)
	return header[0], payload, err
}

// answerMemberlist sends a memberlist node an error in its own wire protocol. It would otherwise see only EOF.
func (s *v2Stream) answerMemberlist() {
	if _, err := s.conn.Write(wirev1.AppendError(nil, "this is a node of nekton, which does not speak memberlist's protocol")); err == nil {
		_, _ = io.CopyN(io.Discard, s.in, s.left) // closing with unread bytes sends a reset, which may discard the answer
	}
}

// reject returns the error that ends the connection. An acceptor also sends the reason to the dialer.
func (s *v2Stream) reject(why Drop) error {
	rejected := reject(s.conn.RemoteAddr(), why)
	if s.dialled {
		return rejected
	}
	if _, err := s.conn.Write([]byte{v2Sealed, 0, 0, 0, refusalLen, byte(why)}); err != nil {
		return errors.Join(rejected, err)
	}
	return rejected
}

// refused returns the error for a refusal of the peer.
func (s *v2Stream) refused(why Drop) error {
	if why > DropCompression {
		return fmt.Errorf("seal: refused by the peer with unknown reason code %d", why)
	}
	return &RejectedError{Reason: why, Peer: s.conn.RemoteAddr().String()}
}

// authenticate builds the additional data of the next frame.
func (s *v2Stream) authenticate(size uint32, byDialler bool) {
	sender := byte(1)
	if byDialler {
		sender = 0
	}
	b := binary.BigEndian.AppendUint32(append(s.additional[:0], v2Sealed), size)
	b = binary.BigEndian.AppendUint32(append(b, sender), s.number)
	s.additional = append(b, s.before[:]...)
}

// chain notes the tag of an encrypted frame, which is authenticated with the next one.
func (s *v2Stream) chain(frame []byte) {
	copy(s.before[:], frame[len(frame)-tagLen:])
	s.number++
}

// truncated returns the error for a connection that has failed or ended within a message.
func truncated(err error) error {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("seal: receive: %w", err)
}

// IsOutdated reports whether a dialed connection encrypts although a new one would not, or the reverse. That happens while encryption
// is being enabled or disabled. Such a connection should not be reused, because the peer may be about to reject it.
func IsOutdated(f Framing) bool {
	s, ok := f.(*v2Stream)
	return ok && s.sealed != s.layer.keyring.load().encrypts()
}
