package lease

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"
)

// A receipt answers a [summary]. It is sent as JSON, and other releases rely on the field names.
type receipt struct {
	// Granted marks the renewals that the voter has granted, by their position in the summary. Held marks those whose lease it has granted
	// to another candidate. The holder sends all others again in full.
	Granted bitmap `json:",omitempty"`
	Held    bitmap `json:",omitempty"`

	// Hash covers the marked renewals as the voter knows them. A process that was restored from a snapshot uses its IDs again, and must not
	// count the renewal of an earlier lease.
	Hash []byte

	// Clock is the voter's wall clock in milliseconds. It tells a holder of a pause so long that the voter has forgotten its IDs.
	Clock int64

	QuietFor time.Duration `json:",omitempty"` // see reply.QuietFor
}

// errNeedsFullRenewal is the error of a vote that has only the voter's clock.
var errNeedsFullRenewal = errors.New("the voter does not know the ID, or has refused the renewal")

// votes returns a vote for each holder of the summary. sent is when the summary was sent.
func (r receipt) votes(voter string, sent moment, holders []*holder) []vote {
	isAboutHolders := r.isAbout(holders)
	votes := make([]vote, len(holders))
	for i := range votes {
		votes[i] = vote{voter: voter, sent: sent, wall: time.Duration(r.Clock) * time.Millisecond, quietFor: r.QuietFor}
		switch {
		case !isAboutHolders || !r.isMarked(i):
			votes[i].err = errNeedsFullRenewal
		case r.Held.has(i):
			votes[i] = result{Refusal: heldPrefix + "another candidate"}.vote(voter, sent)
		}
	}
	return votes
}

func (r receipt) isMarked(i int) bool { return r.Granted.has(i) || r.Held.has(i) }

// isAbout reports whether the voter has judged exactly the renewals that the holders would have sent in full.
func (r receipt) isAbout(holders []*holder) bool {
	marked := make([]*renewal, 0, len(holders))
	for i, h := range holders {
		if r.isMarked(i) {
			marked = append(marked, &h.renewal)
		}
	}
	return bytes.Equal(r.Hash, hashRenewals(marked))
}

func hashRenewals(renewals []*renewal) []byte {
	hash := sha256.New()
	var fields []byte
	for _, r := range renewals {
		fields = appendStrings(fields[:0], r.Lease, string(r.Exact), r.To)
		fields = binary.AppendVarint(fields, int64(r.Term))
		fields = binary.AppendVarint(fields, r.Number)
		hash.Write(fields)
	}
	return hash.Sum(nil)[:hashSize]
}

// A bitmap begins with the lowest bit of its first byte. The bits beyond its end are zero.
type bitmap []byte

func (b bitmap) has(i int) bool { return i/8 < len(b) && b[i/8]&(1<<(i%8)) != 0 }

func (b *bitmap) set(i int) {
	for len(*b) <= i/8 {
		*b = append(*b, 0)
	}
	(*b)[i/8] |= 1 << (i % 8)
}
