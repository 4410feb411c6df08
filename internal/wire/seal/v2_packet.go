package seal

// v2 is the layer of nekton's wire protocol. A packet is one of:
//
//	message  |  c1 | nonce (12) | ciphertext | tag (16)
//
// The byte c1 is the additional data. A plaintext packet is its message, so nothing is copied.
type v2 struct{ crypt }

// V2 returns the layer of nekton's wire protocol. It encrypts as the keyring's policy says, and never if keys is nil or empty.
func V2(keys *Keyring) Layer { return &v2{newCrypt(keys)} }

// sealedLen is how many bytes encryption adds to a packet on either wire protocol: the first byte, the nonce and the tag.
const sealedLen = 1 + nonceLen + tagLen

func (l *v2) Overhead() int {
	if l.keyring != nil {
		return sealedLen
	}
	return 0
}

func (l *v2) Seal(b *Buffers, message []byte) []byte {
	ring := l.keyring.load()
	if !ring.encrypts() {
		return message
	}
	b.additional = append(b.additional[:0], v2Sealed)
	b.packet = ring.seal(append(b.packet[:0], v2Sealed), b.additional, l.nonce, message)
	return b.packet
}

func (l *v2) Open(b *Buffers, packet []byte) ([]byte, Drop) {
	if len(packet) == 0 {
		return packet, DropNone // the codec rejects it as malformed
	}
	switch WireOf(packet[0]) {
	case Memberlist:
		return nil, DropVersion
	case "":
		return packet, DropNone // the same: it accepts only packets that begin with v2Packet
	}
	ring := l.keyring.load()
	if packet[0] != v2Sealed {
		if ring.demands() {
			return nil, DropUnauthenticated
		}
		return packet, DropNone
	}
	if ring == nil {
		return nil, DropNoKeys
	}
	b.additional = append(b.additional[:0], v2Sealed)
	plain, ok := ring.open(b.plain[:0], packet[1:], b.additional)
	if !ok {
		return nil, DropKey
	}
	if !l.seen.isNew(packet[1 : 1+nonceLen]) {
		return nil, DropReplayed
	}
	b.plain = plain
	return plain, DropNone
}
