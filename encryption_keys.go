package nekton

import (
	"fmt"

	"github.com/nekton-go/nekton/internal/keyfile"
	"github.com/nekton-go/nekton/internal/wire/seal"
)

// ParseKeys parses the text of a key file for [Config.Keys] and [Node.SetKeys]. To use a file on disk, set [Config.KeyFile] instead.
//
// The text has one key per line, in standard or URL-safe base64, with or without padding. A # starts a comment. The word none stands for
// plaintext: beside other keys it becomes a nil key, and on its own it yields an empty list. The encoding is UTF-8, or UTF-16 with a
// byte order mark.
//
// An error names the line, and never includes a key. Keys that are valid but weak are accepted, and the node that uses them logs a
// warning.
func ParseKeys(text []byte) (keys [][]byte, err error) {
	if keys, err = keyfile.Parse(text); err != nil {
		return nil, fmt.Errorf("nekton: keys: %w", err)
	}
	return keys, nil
}

// SetKeys replaces the keys of this node. To rotate a key in a running cluster, apply three lists in turn, each on all nodes before the
// next: (old, new), (new, old) and (new). To enable encryption, do the same with a nil old key, which stands for plaintext. The node logs a
// warning if the new list makes it accept or send unencrypted traffic. With [Config.KeyFile], the list applies until the file changes.
//
// The error is [ErrConfig] if a key is invalid, or is empty but not nil, as from an unset variable. It is also that if the list would let
// any host in: a node that is not on loopback accepts plaintext only with [Config.Networks]. After an error, the keys are unchanged.
func (n *Node) SetKeys(keys ...[]byte) error {
	err := n.config.checkExposure(keys)
	if err == nil {
		err = n.keys.SetList(keys)
	}
	if err != nil {
		return fmt.Errorf("nekton: set keys: %w: %w", ErrConfig, err)
	}
	n.keyLog.NoteChange(n.config.Logger, keys)
	return nil
}

// ReaderKeys derives a read-only key from each cluster key. With a read-only key, [Config.Inspect] and the commands nekton members,
// why and doctor can query every node, but its holder cannot join or change anything. Use them on workstations and in monitoring
// tools.
func ReaderKeys(keys ...[]byte) (readers [][]byte) {
	for _, key := range keys {
		if len(key) > 0 {
			readers = append(readers, seal.ReaderKey(key))
		}
	}
	return readers
}
