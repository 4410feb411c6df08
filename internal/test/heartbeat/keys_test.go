package heartbeat_test

import (
	"crypto/rand"
	"encoding/gob"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A session has a secret, and a field that an outsider chooses.
type session struct{ Token, Client, Notes string }

func randomText(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return text.String()[:size]
}

// bytesPerChange returns what the owner of a session sends for a new client, which may have most of the token.
func bytesPerChange(t *testing.T, l load, sharesToken bool) (bytes float64) {
	synctest.Test(t, func(t *testing.T) {
		const changes, size = 10, 400
		owner := newCluster(t, l).nodes[0]
		s := session{Token: randomText(size), Notes: randomText(4 * size)}
		for range changes {
			s.Client = ""
			owner.publish(s)
			time.Sleep(20 * time.Second)

			s.Client = randomText(size)
			if sharesToken {
				s.Client = s.Token[:size-10] + randomText(10)
			}
			before := owner.stats()
			owner.publish(s)
			time.Sleep(20 * time.Second)
			after := owner.stats()
			bytes += float64(after.BytesSent+after.TCPBytesSent-before.BytesSent-before.TCPBytesSent) / changes
		}
	})
	return bytes
}

func TestOnlyWithoutKeysDoesTheTrafficShowWhatFieldsHaveInCommon(t *testing.T) {
	gob.Register(session{})
	for _, api := range []string{"gossip", "nekton"} {
		for _, keys := range [][][]byte{nil, {[]byte("a key of thirty-two random bytes")}} {
			l := load{api: api, nodes: 3, keys: keys}
			sharing, other := bytesPerChange(t, l, true), bytesPerChange(t, l, false)
			t.Logf("%s with %d keys: %.0f bytes if the client shares the token, and %.0f otherwise", api, len(keys), sharing, other)
			if shows := sharing < 0.85*other; shows != (keys == nil) {
				t.Errorf("%s with %d keys: the traffic shows it: %v", api, len(keys), shows)
			}
		}
	}
}
