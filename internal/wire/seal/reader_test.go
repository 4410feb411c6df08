package seal

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"testing"
)

func TestReaderKeysAreThoseOfHKDF(t *testing.T) {
	secret := bytes.Repeat([]byte{7}, 16)
	want, err := hkdf.Key(sha256.New, secret, nil, "nekton key for readers", 32)
	if got := ReaderKey(secret); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x, %v", got, want, err)
	}
}
