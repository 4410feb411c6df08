package nekton

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/nekton-go/nekton/internal/seal"
)

// SetKeys replaces [Config.Keys] on this node. To rotate a key in a running cluster, apply three lists in turn, each on all nodes
// before the next: (old, new), (new, old) and (new). To enable encryption, do the same with an empty old key, which stands for
// plaintext. The node logs a warning if the new list makes it accept or send unencrypted traffic.
func (n *Node) SetKeys(keys ...[]byte) error {
	if err := setKeys(&n.keys, keys); err != nil {
		return fmt.Errorf("nekton: set keys: %w", err)
	}
	n.warnOfKeys(keys)
	return nil
}

// setKeys replaces the keys of a keyring. An empty key stands for plaintext.
func setKeys(ring *seal.Keyring, keys [][]byte) error {
	secrets := slices.DeleteFunc(slices.Clone(keys), func(k []byte) bool { return len(k) == 0 })
	switch {
	case len(secrets) == len(keys):
		return ring.Replace(seal.Required, secrets...)
	case len(secrets) == 0: // probably from an unset variable
		return errors.New("the only key is empty; check for an unset variable, or pass no keys to disable encryption")
	case len(keys[0]) == 0:
		return ring.Replace(seal.Accepted, secrets...)
	}
	return ring.Replace(seal.Preferred, secrets...)
}

// warnOfKeys logs the weaknesses of a key list, unless it equals the previous one.
func (n *Node) warnOfKeys(keys [][]byte) {
	hash := sha256.Sum256(fmt.Appendf(nil, "%q", keys))
	n.mu.Lock()
	same := n.given == hash
	n.given = hash
	n.mu.Unlock()
	if same {
		return
	}
	for _, w := range oddKeys(keys) {
		n.log(slog.LevelWarn, w.message, w.facts...)
	}
}

// oddKeys returns warnings about keys that are valid but unsafe.
func oddKeys(keys [][]byte) (list []warning) {
	if len(keys) == 0 {
		return []warning{{"encryption is disabled: the key list is empty or contains only none", nil}}
	}
	for i, key := range keys {
		add := func(message string) { list = append(list, warning{message, []any{"key", i + 1}}) }
		switch {
		case len(key) == 0 && i == 0:
			add("sending and accepting unencrypted traffic: the first key is empty or none")
		case len(key) == 0:
			add("accepting unencrypted traffic from any host: a key is empty or none")
		case seal.IsUnfilled(key):
			add("weak key: all bytes are equal, as in an uninitialized buffer")
		case !strings.ContainsFunc(string(key), isStrange):
			add("weak key: text instead of random bytes; decode base64 with nekton.ParseKeys")
		case len(key) == 24 && strings.Trim(base64.StdEncoding.EncodeToString(key), hexDigits) == "":
			add("ambiguous key: 32 hex digits were decoded as base64; other tools may decode them as hex")
		}
	}
	return list
}
