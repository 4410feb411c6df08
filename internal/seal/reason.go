package seal

import "fmt"

// A Drop is why something that was received is not used.
type Drop uint8

// The reasons. On nekton's wire, the side that refuses a stream sends its reason.
const (
	DropNone            Drop = iota
	DropVersion              // of the other wire
	DropLabel                // another label, or one too many or too few
	DropKey                  // a wrong key: encrypted with none of ours, or damaged
	DropNoKeys               // encrypted, and we have no keys
	DropUnauthenticated      // in clear, and we take encrypted messages only
	DropReplayed             // an encrypted packet or stream that has come before
	DropChecksum             // damaged
	DropCompression          // cannot be expanded
	DropProtocol             // of neither wire; it is not sent
)

// String is a few words, as metrics have them.
func (d Drop) String() string {
	return [...]string{
		"none", "another gossip version", "label mismatch", "key mismatch", "only one side has keys", "not encrypted", "replayed",
		"bad checksum", "bad compression", "another protocol",
	}[d]
}

// A RejectedError says that one side of a stream does not take what the other one sends, and why.
type RejectedError struct {
	Reason Drop
	Peer   string // the address of the other side
	ByUs   bool   // we refuse, and not the other side
}

func (e *RejectedError) Error() string {
	if e.ByUs {
		return fmt.Sprintf("%v: rejected traffic from %s", e.Reason, e.Peer)
	}
	return fmt.Sprintf("%v: refused by %s", e.Reason, e.Peer)
}

// reject is the error about what came on a stream.
func reject(peer fmt.Stringer, why Drop) error {
	return &RejectedError{Reason: why, Peer: peer.String(), ByUs: true}
}
