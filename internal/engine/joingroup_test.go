//go:build go1.25

package engine

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A bufferedLink is a connection whose writes wait only for the bytes that exceed its buffer.
type bufferedLink struct {
	net.Conn
	room, rate int // in bytes, and in bytes per second

	writes  int
	longest time.Duration
}

func (l *bufferedLink) Write(b []byte) (int, error) {
	wait := time.Duration(max(0, len(b)-l.room)) * time.Second / time.Duration(l.rate)
	time.Sleep(wait)
	l.room = max(0, l.room-len(b))
	l.writes++
	l.longest = max(l.longest, wait)
	return len(b), nil
}

func TestAStateTakesFewWritesOnAFastLinkAndShowsProgressOnASlowOne(t *testing.T) {
	for rate := 20_000; rate < 2e9; rate *= 2 {
		synctest.Test(t, func(t *testing.T) {
			link := &bufferedLink{room: 64 << 10, rate: rate}
			state := make([]byte, 1<<20)
			conn := &transfer{Conn: link, group: new(Engine).NewJoinGroup(), hasTurn: true}
			if written, err := conn.Write(state); written != len(state) || err != nil {
				t.Fatalf("wrote %d bytes: %v", written, err)
			}
			if link.longest >= minStall || rate > 10e6 && link.writes > 40 {
				t.Errorf("at %d bytes per second, the longest of %d writes takes %v", rate, link.writes, link.longest)
			}
		})
	}
}
