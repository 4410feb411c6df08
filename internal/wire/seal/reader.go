package seal

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"slices"
)

// ReaderKey derives a read-only key from a cluster key, by HKDF with SHA-256 (RFC 5869) without a salt. A client with that key can send
// diagnostic queries, and nothing else.
func ReaderKey(secret []byte) []byte {
	extract := hmac.New(sha256.New, make([]byte, sha256.Size))
	extract.Write(secret)
	expand := hmac.New(sha256.New, extract.Sum(nil))
	expand.Write([]byte("nekton key for readers\x01"))
	return expand.Sum(nil)
}

// Rights say which key the peer of a connection has used. The engine decides from them what the peer may do.
type Rights uint8

const (
	Clear  Rights = iota // none: it has sent plaintext
	Reads                // a read-only key
	Member               // a cluster key
)

// RightsOf returns the rights of the peer whose messages a framing reads.
func RightsOf(f Framing) Rights {
	switch s := f.(type) {
	case *v1Stream:
		return s.rights
	case *v2Stream:
		return s.rights
	}
	return Clear
}

// HasKeys reports whether a V2 layer has a key, even if it also accepts plaintext.
func HasKeys(l Layer) bool {
	v, ok := l.(*v2)
	return ok && slices.ContainsFunc(v.keyring.Keys(), func(key []byte) bool { return len(key) > 0 })
}

// ForQueries returns a layer with the keys of l and a nonce sequence of its own. A node sends queries through it, so that no number
// of them can push one of its protocol connections out of a peer's replay window.
func ForQueries(l Layer) Layer {
	switch l := l.(type) {
	case *v1:
		return &v1{crypt: newCrypt(l.keyring), cfg: l.cfg, header: l.header}
	case *v2:
		return V2(l.keyring)
	}
	return l
}

// ForOneQuery returns a V2 layer whose nonces are 96 random bits. A client makes a layer for each query, possibly
// millions under one key. Counters that all start at 1 would then leave only 64 bits to keep their nonces apart.
func ForOneQuery(keys *Keyring) Layer {
	l := &v2{newCrypt(keys)}
	l.nonce = randomNonce
	return l
}

func randomNonce(b []byte) { _, _ = rand.Read(b) } // it never fails

// maxQuestion limits the frame of a read-only client, in bytes, so that a non-member cannot make the node decrypt a large frame twice.
const maxQuestion = 4 << 10

// openForReader tries the read-only keys on the first frame of an inbound connection. The response is encrypted with the one that fits.
func (s *v2Stream) openForReader(frame []byte) (plain []byte, ok bool) {
	if s.dialled || s.number > 0 || len(frame) > maxQuestion {
		return nil, false
	}
	for _, k := range s.ring.keys {
		reader, err := newKey(ReaderKey(k.secret))
		if err != nil {
			continue
		}
		ring := &ring{keys: []key{reader}, policy: Required}
		if plain, ok = ring.open(s.b.plain[:0], frame, s.additional); ok {
			s.ring, s.rights = ring, Reads
			return plain, true
		}
	}
	return nil, false
}
