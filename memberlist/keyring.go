package memberlist

import (
	"errors"

	"github.com/nekton-go/nekton/internal/wire/seal"
)

// A Keyring holds the AES keys that encrypt cluster traffic. A key is 16, 24 or 32 bytes long. The primary key
// encrypts, and every key decrypts. Changes take effect with the next packet. A Keyring is safe for concurrent use.
type Keyring struct{ ring seal.Keyring }

// NewKeyring returns a keyring with primaryKey and keys. If both are empty, traffic is unencrypted until a key is
// added.
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	k := new(Keyring)
	if len(keys)+len(primaryKey) == 0 {
		return k, nil
	}
	for _, key := range append([][]byte{primaryKey}, keys...) {
		if err := k.AddKey(key); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// ValidateKey returns an error if key is not 16, 24 or 32 bytes long.
func ValidateKey(key []byte) error {
	return new(seal.Keyring).AddKey(key)
}

// AddKey adds a key for decryption. The first key added becomes the primary key.
func (k *Keyring) AddKey(key []byte) error { return k.ring.AddKey(key) }

// UseKey makes key the primary key. It must already be in the keyring.
func (k *Keyring) UseKey(key []byte) error { return k.ring.UseKey(key) }

// RemoveKey removes a key other than the primary key. Removing an absent key is not an error.
func (k *Keyring) RemoveKey(key []byte) error {
	if err := k.ring.RemoveKey(key); !errors.Is(err, seal.ErrUnknownKey) {
		return err
	}
	return nil
}

// GetKeys returns all keys, starting with the primary key.
func (k *Keyring) GetKeys() [][]byte { return k.ring.Keys() }

// GetPrimaryKey returns the primary key, or nil if there is none.
func (k *Keyring) GetPrimaryKey() []byte {
	if keys := k.ring.Keys(); len(keys) > 0 {
		return keys[0]
	}
	return nil
}
