package memberlist

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A letter invalidates those with the same first byte, and may have a name.
type letter struct{ text, name string }

func (l letter) Invalidates(old Broadcast) bool { return old.Message()[0] == l.text[0] }
func (l letter) Message() []byte                { return []byte(l.text) }
func (l letter) Finished()                      {}

type namedLetter struct{ letter }

func (l namedLetter) Name() string { return l.name }

type uniqueLetter struct{ letter }

func (uniqueLetter) UniqueBroadcast() {}

func TestWhatABroadcastInvalidates(t *testing.T) {
	for _, c := range []struct{ queued, want string }{
		{"x1 x2 y1", "x2 y1"},
		{"x1 x2=n", "x1 x2=n"},
		{"x1=n x2=n y1=m", "x2=n y1=m"},
		{"x1 x2=", "x2="}, // without a name, it is like any other
		{"x1= x2", "x1= x2"},
		{"x1= x2=", "x1= x2="},
		{"x1 x2! x3!", "x1 x2! x3!"},
		{"x1! x2", "x1! x2"},
	} {
		q := TransmitLimitedQueue{NumNodes: func() int { return 9 }, RetransmitMult: 2}
		texts := strings.Fields(c.queued)
		for _, text := range texts {
			switch name := strings.SplitN(text, "=", 2); {
			case len(name) == 2:
				q.QueueBroadcast(namedLetter{letter{text, name[1]}})
			case strings.HasSuffix(text, "!"):
				q.QueueBroadcast(uniqueLetter{letter{text, ""}})
			default:
				q.QueueBroadcast(letter{text, ""})
			}
		}
		var got []string
		for _, b := range q.GetBroadcasts(0, 100) {
			got = append(got, string(b))
		}
		slices.Sort(got)
		if strings.Join(got, " ") != c.want {
			t.Errorf("of %q, %q are sent, want %q", c.queued, got, c.want)
		}
	}
}

func TestPruneDropsWhatWasSentMost(t *testing.T) {
	q := TransmitLimitedQueue{NumNodes: func() int { return 9 }, RetransmitMult: 5}
	q.QueueBroadcast(letter{text: "old"})
	q.GetBroadcasts(0, 100)
	q.QueueBroadcast(letter{text: "new"})
	if q.Prune(1); string(q.GetBroadcasts(0, 100)[0]) != "new" {
		t.Error("the new message was dropped")
	}
	if q.Prune(-1); q.NumQueued() != 0 {
		t.Errorf("%d messages are left", q.NumQueued())
	}
}

func TestABroadcastThatFitsNoPacketStaysQueuedAndHoldsUpNoOther(t *testing.T) {
	const packet = 100
	q := TransmitLimitedQueue{NumNodes: func() int { return 9 }, RetransmitMult: 2}
	q.QueueBroadcast(letter{text: strings.Repeat("x", packet+1)})
	q.QueueBroadcast(letter{text: "y"})

	var sent string
	for range 10 {
		sent += string(slices.Concat(q.GetBroadcasts(0, packet)...))
	}
	if sent != "yy" || q.NumQueued() != 1 {
		t.Errorf("%q was sent, and %d broadcasts are queued", sent, q.NumQueued())
	}
}

// GetBroadcasts searches for the broadcasts that fit, and has to find those that a pass over the whole queue would.
func TestAPacketTakesEachBroadcastThatStillFits(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	q := TransmitLimitedQueue{NumNodes: func() int { return 9 }, RetransmitMult: 4}
	for packet := range 500 {
		for range rng.IntN(4) {
			q.QueueBroadcast(uniqueLetter{letter{text: strings.Repeat(string(rune('a'+packet%26)), rng.IntN(60))}})
		}
		overhead, limit := rng.IntN(4), rng.IntN(200)

		var want [][]byte
		room := limit
		for _, b := range q.queue {
			if overhead+b.size <= room {
				room -= overhead + b.size
				want = append(want, b.Message())
			}
		}
		if got := q.GetBroadcasts(overhead, limit); !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("packet %d has %q, want %q", packet, got, want)
		}
	}
}
