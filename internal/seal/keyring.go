package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// A Policy says which traffic of a node has to be encrypted. A running cluster moves from
// clear traffic to encrypted in steps, without losing a node: all nodes to Accepted, then
// all to Preferred, then all to Required. The way back is the reverse.
type Policy uint8

const (
	// Required: everything is sent encrypted, and what comes in clear is dropped.
	// Memberlist: GossipVerifyIncoming and GossipVerifyOutgoing. The default.
	Required Policy = iota
	// Preferred: everything is sent encrypted; what comes in clear is taken as well.
	// Memberlist: GossipVerifyOutgoing alone.
	Preferred
	// Accepted: everything is sent in clear; what comes encrypted is taken as well.
	// Memberlist: neither flag.
	Accepted
)

// ErrPrimaryKey means that the primary key cannot be removed. Make another one primary first,
// with [Keyring.UseKey]. Nothing has changed.
var ErrPrimaryKey = errors.New("seal: removing the primary key is not allowed; use another one first")

// ErrUnknownKey means that the keyring has no such key. Nothing has changed.
var ErrUnknownKey = errors.New("seal: the key is not in the keyring")

// A KeyLengthError means that a key does not have the length of an AES key.
type KeyLengthError struct{ Length int } // bytes

// Error names the length of the key and the valid ones. It does not show the key.
func (e *KeyLengthError) Error() string {
	return fmt.Sprintf("seal: a key has %d bytes, want 16, 24 or 32 (AES-128, AES-192 or AES-256)", e.Length)
}

// A Keyring holds the keys of a cluster, and the [Policy] of the nodes that use it. The
// primary key encrypts; every key decrypts, the primary is tried first. Keys and policy may change
// while nodes use the keyring, and count from the next packet or request on. To rotate a key, call
// AddKey on all nodes, then UseKey on all nodes, then RemoveKey on all nodes.
//
// The zero value has no keys: until the first one is added, it is as if there were no keyring.
//
// All methods may be called concurrently. Readers take no lock. Keys are copied in
// and out. A Keyring never shows its keys when it is printed or logged.
type Keyring struct {
	mu   sync.Mutex           // orders writers
	ring atomic.Pointer[ring] // what readers see, never changed once it is here

	keys   *Keyring // if it is not nil, this one has its keys, and only the policy is ours
	policy Policy
}

// Under returns a view of the same keys, for a node with another policy.
func (k *Keyring) Under(p Policy) *Keyring { return &Keyring{keys: k, policy: p} }

// A ring is one state of a keyring.
type ring struct {
	keys   []key // the primary first
	policy Policy
}

type key struct {
	secret []byte
	aead   cipher.AEAD
	uses   *atomic.Uint64 // what it has encrypted: packets, and frames of streams
}

// Replace replaces the policy and all keys. The first key is the primary. The error is a
// *[KeyLengthError].
func (k *Keyring) Replace(p Policy, secrets ...[]byte) error {
	keys := make([]key, len(secrets))
	for i, secret := range secrets {
		var err error
		if keys[i], err = newKey(secret); err != nil {
			return err
		}
	}
	return k.change(func(r *ring) error {
		for i := range keys {
			if old := r.index(keys[i].secret); old >= 0 {
				keys[i] = r.keys[old] // with its uses
			}
		}
		r.keys, r.policy = keys, p
		return nil
	})
}

// IsUnfilled reports whether all bytes of a key are equal, as in memory that nobody has written.
func IsUnfilled(secret []byte) bool {
	return len(secret) > 0 && bytes.Count(secret, secret[:1]) == len(secret)
}

func newKey(secret []byte) (key, error) {
	switch len(secret) {
	case 16, 24, 32:
	default:
		return key{}, &KeyLengthError{Length: len(secret)}
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return key{}, fmt.Errorf("seal: %w", err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return key{}, fmt.Errorf("seal: %w", err)
	}
	return key{secret: bytes.Clone(secret), aead: aead, uses: new(atomic.Uint64)}, nil
}

// AddKey adds a key that decrypts; the first one is the primary. Adding one that is there changes
// nothing. The error is a *[KeyLengthError].
func (k *Keyring) AddKey(secret []byte) error {
	added, err := newKey(secret)
	if err != nil {
		return err
	}
	return k.change(func(r *ring) error {
		if r.index(secret) < 0 {
			r.keys = append(r.keys, added)
		}
		return nil
	})
}

// UseKey makes a key that is in the ring the primary one. The error is
// [ErrUnknownKey].
func (k *Keyring) UseKey(secret []byte) error {
	return k.change(func(r *ring) error {
		i := r.index(secret)
		if i < 0 {
			return ErrUnknownKey
		}
		r.keys[0], r.keys[i] = r.keys[i], r.keys[0]
		return nil
	})
}

// RemoveKey removes a key. The error is [ErrPrimaryKey] or, unlike in memberlist,
// [ErrUnknownKey], so that a mistyped key is noticed.
func (k *Keyring) RemoveKey(secret []byte) error {
	return k.change(func(r *ring) error {
		switch i := r.index(secret); i {
		case -1:
			return ErrUnknownKey
		case 0:
			return ErrPrimaryKey
		default:
			r.keys = append(r.keys[:i], r.keys[i+1:]...)
			return nil
		}
	})
}

// change replaces the ring by a changed copy, unless f fails.
func (k *Keyring) change(f func(*ring) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := new(ring)
	if old := k.ring.Load(); old != nil {
		r.keys, r.policy = slices.Clone(old.keys), old.policy
	}
	if err := f(r); err != nil {
		return err
	}
	k.ring.Store(r)
	return nil
}

// Keys returns copies of all keys, the primary first.
func (k *Keyring) Keys() [][]byte {
	r := k.ring.Load()
	if r == nil {
		return nil
	}
	keys := make([][]byte, len(r.keys))
	for i := range r.keys {
		keys[i] = bytes.Clone(r.keys[i].secret)
	}
	return keys
}

// Uses is how often the primary key has encrypted something.
func (k *Keyring) Uses() uint64 {
	if r := k.load(); r != nil {
		return r.keys[0].uses.Load()
	}
	return 0
}

// load is the present ring, nil without keys.
func (k *Keyring) load() *ring {
	if k == nil {
		return nil
	}
	if k.keys != nil {
		if r := k.keys.load(); r != nil {
			return &ring{keys: r.keys, policy: k.policy}
		}
		return nil
	}
	if r := k.ring.Load(); r != nil && len(r.keys) > 0 {
		return r
	}
	return nil
}

func (r *ring) index(secret []byte) int {
	return slices.IndexFunc(r.keys, func(k key) bool { return bytes.Equal(k.secret, secret) })
}

// encrypts reports whether what is sent has to be encrypted.
func (r *ring) encrypts() bool { return r != nil && r.policy != Accepted }

// demands reports whether what comes has to be encrypted. An invalid policy counts as
// the strictest one.
func (r *ring) demands() bool { return r != nil && r.policy != Preferred && r.policy != Accepted }

const (
	nonceLen = 12 // bytes; GCM's usual
	tagLen   = 16
)

// seal appends nonce, ciphertext and tag of some parts, which follow each other, to dst. They must not be in the
// part of dst that is written.
func (r *ring) seal(dst, additional []byte, nonce func([]byte), parts ...[]byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, nonceLen)...)
	nonce(dst[start:])
	head := len(dst)
	for _, part := range parts {
		dst = append(dst, part...)
	}
	r.keys[0].uses.Add(1)
	return r.keys[0].aead.Seal(dst[:head], dst[start:head], dst[head:], additional)
}

// open appends to dst what nonce, ciphertext and tag hold, if one of the keys opens
// them. The memory behind sealed and dst must not overlap, because a key that does not
// fit overwrites dst, and the next key needs the ciphertext.
func (r *ring) open(dst, sealed, additional []byte) (plain []byte, ok bool) {
	if len(sealed) < nonceLen+tagLen {
		return nil, false
	}
	for i := range r.keys {
		plain, err := r.keys[i].aead.Open(dst, sealed[:nonceLen], sealed[nonceLen:], additional)
		if err == nil {
			return plain, true
		}
	}
	return nil, false
}
