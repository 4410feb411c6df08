package seal

import (
	"bytes"
	"errors"
	"testing"

	"github.com/nekton-go/nekton/transport"
)

func TestAPacketOfV2IsTakenOnce(t *testing.T) {
	keys := ringOf(t, Required, 1)
	from, other, to := layerOf(t, v2Of, Config{Keyring: keys}), layerOf(t, v2Of, Config{Keyring: keys}),
		layerOf(t, v2Of, Config{Keyring: keys})
	var b Buffers
	var sent [][]byte
	for i := range 100 {
		sent = append(sent, bytes.Clone(from.Seal(&b, []byte{byte(i)})))
	}
	take := func(i int, want Drop) {
		t.Helper()
		if message, drop := to.Open(&b, sent[i]); drop != want || drop == DropNone && message[0] != byte(i) {
			t.Errorf("packet %d: %x, %v; want %v", i, message, drop, want)
		}
	}
	take(1, DropNone)
	take(1, DropReplayed)
	take(0, DropNone) // overtaken
	take(0, DropReplayed)
	take(60, DropNone) // those between went to others
	take(2, DropNone)
	for i := 61; i < 61+maxLate; i++ {
		take(i, DropNone)
	}
	take(3, DropReplayed) // too late
	take(60, DropReplayed)
	if _, drop := to.Open(&b, other.Seal(&b, []byte{1})); drop != DropNone {
		t.Errorf("the first packet of another sender: %v", drop)
	}
}

func TestNoncesNeverRepeat(t *testing.T) {
	var c counter
	first, last, next := make([]byte, nonceLen), make([]byte, nonceLen), make([]byte, nonceLen)
	c.next(first)
	c.last = 1<<32 - 2
	c.next(last)
	c.next(next)
	if !bytes.Equal(first[:8], last[:8]) || bytes.Equal(last[:8], next[:8]) || next[11] != 1 {
		t.Errorf("first %x, last %x, then %x", first, last, next)
	}
}

func TestFewSendersAreRemembered(t *testing.T) {
	w := newWindow(maxLate)
	for range 2 * maxSenders {
		nonce := make([]byte, nonceLen)
		new(counter).next(nonce)
		if !w.isNew(nonce) || w.isNew(nonce) {
			t.Fatal("the first packet of a sender is taken once")
		}
	}
	if len(w.senders) != maxSenders {
		t.Errorf("%d senders are remembered, want %d", len(w.senders), maxSenders)
	}
}

func TestAStreamIsTakenOnce(t *testing.T) {
	for name, version := range versions() {
		cfg := Config{Keyring: ringOf(t, Required, 1)}
		questions, _ := lines(name)
		old := &recording{}
		if err := layerOf(t, version, cfg).Stream(new(Buffers), old, transport.Limits{}, true).Write(questions[0]); err != nil {
			t.Fatal(err)
		}
		to := layerOf(t, version, cfg)
		for _, want := range []Drop{DropNone, DropReplayed} {
			_, err := to.Stream(new(Buffers), playing(old.out.Bytes()), transport.Limits{}, false).Next()
			var rejected *RejectedError
			if errors.As(err, &rejected) != (want != DropNone) || rejected != nil && rejected.Reason != want {
				t.Errorf("%s: %v, want %v", name, err, want)
			}
		}
	}
}
