package seal

import (
	"crypto/rand"
	"encoding/binary"
	"slices"
	"sync"
)

// A counter generates nonces: a random prefix of 8 bytes, and a count of 4. Nonces under one key repeat only if two counters draw the same
// prefix, and the count lets a receiver detect replays: see window.
type counter struct {
	mu     sync.Mutex
	random [nonceLen - 4]byte
	last   uint32
}

// next fills b with the next nonce.
func (c *counter) next(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last++; c.last <= 1 { // the counter is new, or has wrapped around
		c.last = 1
		_, _ = rand.Read(c.random[:]) // it never fails
	}
	binary.BigEndian.PutUint32(b[copy(b, c.random[:]):], c.last)
}

const (
	// maxSenders is how many prefixes a window remembers. Beyond that it forgets an arbitrary one, whose traffic can then be replayed once.
	maxSenders = 1 << 14
	// maxLate is how many packets of one sender may overtake another one, and maxLateStreams how many connections. The latter is larger
	// because a lost segment can delay a connection for seconds.
	maxLate        = 16
	maxLateStreams = 1024
)

// A window is a replay window for each sender. Only authenticated nonces enter it.
type window struct {
	late    int // how many counts are kept for each prefix
	mu      sync.Mutex
	senders map[[nonceLen - 4]byte][]uint32 // by prefix, the highest counts that were accepted, in ascending order
}

func newWindow(late int) *window {
	return &window{late: late, senders: map[[nonceLen - 4]byte][]uint32{}}
}

// isNew records a nonce, and reports whether it is new. Once a sender's window is full, a count below all of its entries is a replay.
func (w *window) isNew(nonce []byte) bool {
	sender, count := [nonceLen - 4]byte(nonce), binary.BigEndian.Uint32(nonce[nonceLen-4:])
	w.mu.Lock()
	defer w.mu.Unlock()
	counts := w.senders[sender]
	at, known := slices.BinarySearch(counts, count)
	switch {
	case known || at == 0 && len(counts) == w.late:
		return false
	case len(counts) == w.late:
		copy(counts[:at-1], counts[1:at])
		counts[at-1] = count
	default:
		if counts == nil {
			w.makeRoom()
		}
		w.senders[sender] = slices.Insert(counts, at, count)
	}
	return true
}

// makeRoom forgets a sender if there are too many.
func (w *window) makeRoom() {
	for other := range w.senders {
		if len(w.senders) < maxSenders {
			break
		}
		delete(w.senders, other)
	}
}
