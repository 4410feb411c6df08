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

// A Policy says which traffic of a node must be encrypted. A running cluster moves from plaintext to encryption in three steps, without
// losing a node: all nodes to Accepted, then all to Preferred, then all to Required. The reverse order disables encryption.
type Policy uint8

const (
	// Required encrypts all traffic and drops plaintext, like memberlist's GossipVerifyIncoming with GossipVerifyOutgoing. It is the default.
	Required Policy = iota
	// Preferred encrypts all traffic and also accepts plaintext, like GossipVerifyOutgoing alone.
	Preferred
	// Accepted sends plaintext and also accepts encrypted traffic, like memberlist with neither flag.
	Accepted
)

// ErrPrimaryKey means that the primary key cannot be removed: call [Keyring.UseKey] with another key first. The keyring is unchanged.
var ErrPrimaryKey = errors.New("seal: removing the primary key is not allowed; use another one first")

// ErrUnknownKey means that the keyring has no such key. The keyring is unchanged.
var ErrUnknownKey = errors.New("seal: the key is not in the keyring")

// A KeyLengthError means that a key does not have the length of an AES key.
type KeyLengthError struct{ Length int } // bytes

// Error names the length of the key and the valid ones. It does not show the key.
func (e *KeyLengthError) Error() string {
	return fmt.Sprintf("seal: a key has %d bytes, want 16, 24 or 32 (AES-128, AES-192 or AES-256)", e.Length)
}

// A Keyring holds the keys of a cluster, and the [Policy] of the nodes that use it. The primary key encrypts. Every key decrypts, and the
// primary is tried first. Changes apply from the next packet or request on. To rotate a key, call AddKey on all nodes, then UseKey on all
// nodes, then RemoveKey on all nodes.
//
// The zero value has no keys, and neither encrypts nor decrypts until one is added.
//
// All methods may be called concurrently, and reads take no lock. Keys are copied in and out. Printing a Keyring does not show its keys.
type Keyring struct {
	mu   sync.Mutex           // serializes changes
	ring atomic.Pointer[ring] // the current state, which is replaced as a whole

	keys   *Keyring // if not nil, the keyring whose keys this view uses with its own policy: see Under
	policy Policy
}

// Under returns a view of the same keys, for a node with another policy.
func (k *Keyring) Under(p Policy) *Keyring { return &Keyring{keys: k, policy: p} }

// A ring is one immutable state of a keyring.
type ring struct {
	keys   []key // the primary first
	policy Policy
}

type key struct {
	secret []byte
	aead   cipher.AEAD
	uses   *atomic.Uint64 // how many packets and frames it has encrypted
}

// Replace replaces the policy and all keys. The first key is the primary. The error is a *[KeyLengthError].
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
				keys[i] = r.keys[old] // keeps its count of uses
			}
		}
		r.keys, r.policy = keys, p
		return nil
	})
}

// SetList replaces the keys with a list in which a nil key stands for plaintext, and derives the policy from its position.
func (k *Keyring) SetList(keys [][]byte) error {
	secrets := slices.DeleteFunc(slices.Clone(keys), func(key []byte) bool { return len(key) == 0 })
	switch {
	case len(secrets) == len(keys):
		return k.Replace(Required, secrets...)
	case len(secrets) == 0: // probably from an unset variable
		return errors.New("the only key is empty; check for an unset variable, or pass no keys to disable encryption")
	case slices.ContainsFunc(keys, func(key []byte) bool { return key != nil && len(key) == 0 }):
		return errors.New("a key is empty; check for an unset variable, or pass nil to allow unencrypted traffic")
	case len(keys[0]) == 0:
		return k.Replace(Accepted, secrets...)
	}
	return k.Replace(Preferred, secrets...)
}

// Encrypts reports whether outbound traffic is encrypted.
func (k *Keyring) Encrypts() bool { return k.load().encrypts() }

// Step returns the step of enabling encryption at which the keyring is: 1 for Accepted, 2 for Preferred, 3 for Required, or 0 without keys.
func (k *Keyring) Step() uint8 {
	switch r := k.load(); {
	case r == nil:
		return 0
	case !r.encrypts():
		return 1
	case !r.demands():
		return 2
	}
	return 3
}

// Demands reports whether unencrypted inbound traffic is rejected.
func (k *Keyring) Demands() bool { return k.load().demands() }

// IsUnfilled reports whether all bytes of a key are equal, as in a buffer that was never filled.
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

// AddKey adds a key for decryption. The first key becomes the primary, and a duplicate is ignored. The error is a *[KeyLengthError].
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

// UseKey makes a key of the keyring the primary. The error is [ErrUnknownKey].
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

// RemoveKey removes a key. The error is [ErrPrimaryKey] or, unlike in memberlist, [ErrUnknownKey], so that a mistyped key is noticed.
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

// Uses returns how many packets and frames the primary key has encrypted.
func (k *Keyring) Uses() uint64 {
	if r := k.load(); r != nil {
		return r.keys[0].uses.Load()
	}
	return 0
}

// load returns the current state, or nil if there are no keys.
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

// encrypts reports whether outbound traffic must be encrypted.
func (r *ring) encrypts() bool { return r != nil && r.policy != Accepted }

// demands reports whether inbound traffic must be encrypted. An invalid policy counts as Required.
func (r *ring) demands() bool { return r != nil && r.policy != Preferred && r.policy != Accepted }

const (
	nonceLen = 12 // bytes, the standard size for GCM
	tagLen   = 16
)

// seal encrypts the concatenated parts with the primary key, and appends nonce, ciphertext and tag to dst. The parts must not overlap the
// spare capacity of dst.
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

// open decrypts nonce, ciphertext and tag with the first key that authenticates them, and appends the plaintext to dst. sealed and dst must
// not overlap, because a wrong key overwrites dst, and the next key needs the ciphertext.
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
