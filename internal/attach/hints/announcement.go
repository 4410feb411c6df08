// Package hints tells every node which member probably holds a lease. A holder's [Announcer] publishes the lease in its metadata, and each
// node's [Index] collects what the members have published. Safety does not depend on either.
//
// It is not part of package lease, because a node has hints whether or not the application imports that.
//
// Voters could announce their grants instead, but that would multiply the gossip by the number of voters, and a grant does not prove an
// election. Asking the voters at each lookup would turn a watch into steady traffic.
package hints

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"

	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// An announcement is the metadata value by which a member says that it holds a lease. Other releases rely on the field names.
type announcement struct {
	Lease string
	Token int64
}

const (
	// keyPrefix begins the metadata keys of announcements.
	keyPrefix = "\x00lease "
	// maxAnnouncement is the longest encoded announcement that is decoded. A lease name has at most 255 bytes. Bytes.
	maxAnnouncement = 512
)

// keyOf returns the metadata key for a lease. It has a hash of the name, because a name can be almost as long as a key.
func keyOf(lease string) types.StoreKey {
	sum := sha256.Sum256([]byte(lease))
	return types.StoreKey(fmt.Sprintf("%s%x", keyPrefix, sum[:12]))
}

// IsKey reports whether a metadata key is that of an announcement.
func IsKey(key types.StoreKey) bool { return strings.HasPrefix(string(key), keyPrefix) }

// decode returns the announcement in the value of a key, if that is a valid one.
func decode(key types.StoreKey, value []byte) (a announcement, ok bool) {
	if len(value) == 0 || len(value) > maxAnnouncement {
		return announcement{}, false
	}
	a, err := codec.Decode[announcement](value)
	return a, err == nil && keyOf(a.Lease) == key
}

// keysIn yields the keys of announcements. They sort before all printable keys, which it therefore does not visit.
func keysIn(values store.Map) iter.Seq[types.StoreKey] {
	return func(yield func(types.StoreKey) bool) {
		for key := range values.All() {
			if key < keyPrefix {
				continue
			}
			if !IsKey(key) || !yield(key) {
				return
			}
		}
	}
}

func hasAnnouncements(values store.Map) bool {
	for range keysIn(values) {
		return true
	}
	return false
}

// Differ reports whether two versions of a member's metadata have different announcements.
func Differ(a, b store.Map) bool {
	for key := range a.Changed(b) {
		if IsKey(key) {
			return true
		}
	}
	return false
}
