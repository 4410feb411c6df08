package seal

import "fmt"

// A Drop is the reason why received traffic is rejected.
type Drop uint8

// The reasons. On nekton's wire protocol a refusal carries the number, so the order is frozen.
const (
	DropNone            Drop = iota
	DropVersion              // it uses the other wire protocol
	DropLabel                // its label is wrong, missing or unexpected
	DropKey                  // no key of this node authenticates it: the key is wrong, or it is corrupt
	DropNoKeys               // it is encrypted, and this node has no keys
	DropUnauthenticated      // it is plaintext, and encryption is required
	DropReplayed             // its nonce was accepted before, or is older than the replay window
	DropChecksum             // its checksum is wrong
	DropCompression          // it cannot be decompressed
	DropProtocol             // it uses neither wire protocol; no refusal carries this reason
)

// String returns the reason as it appears in metrics and logs.
func (d Drop) String() string {
	return [...]string{
		"none", "another gossip version", "label mismatch", "key mismatch", "only one side has keys", "not encrypted", "replayed",
		"bad checksum", "bad compression", "another protocol",
	}[d]
}

// A RejectedError means that one end of a connection has rejected what the other has sent.
type RejectedError struct {
	Reason Drop
	Peer   string // the remote address
	ByUs   bool   // this node has rejected the peer's traffic, and not the reverse
}

func (e *RejectedError) Error() string {
	if e.ByUs {
		return fmt.Sprintf("%v: rejected traffic from %s", e.Reason, e.Peer)
	}
	return fmt.Sprintf("%v: refused by %s", e.Reason, e.Peer)
}

// reject returns the error for traffic that this node rejects.
func reject(peer fmt.Stringer, why Drop) error {
	return &RejectedError{Reason: why, Peer: peer.String(), ByUs: true}
}
