package apitest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

func TestStatsCountRequestsByResultAndDuration(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		b.Handle("fails", func(nekton.Message) ([]byte, error) { return nil, errors.New("no") })
		b.Handle("slow", func(nekton.Message) ([]byte, error) { time.Sleep(100 * time.Millisecond); return nil, nil })
		canceled, cancel := context.WithCancel(c.Context())
		cancel()
		short, cancel := context.WithTimeout(c.Context(), time.Millisecond)
		defer cancel()
		_, _ = a.Ask(short, "n1", "slow", nil)
		time.Sleep(time.Second)
		_, _ = a.Ask(c.Context(), "n1", "slow", make([]byte, 100_000))
		_, _ = a.Ask(c.Context(), "n1", "fails", nil)
		_, _ = a.Ask(c.Context(), "nobody", "slow", nil)
		_, _ = a.Ask(canceled, "n1", "slow", nil)
		_, _ = a.Ask(c.Context(), "n1", "nekton/internal", nil)

		want := nekton.AskStats{OK: 1, RemoteErrors: 1, NoMember: 1, Canceled: 1, Failed: 1}
		want.Durations = nekton.Histogram{Counts: [18]uint64{0: 3, 3: 1, 10: 1}, Sum: 101 * time.Millisecond} // up to 1 ms, and 128 ms
		if got := a.Stats().Asks; got != want {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
		if sent, received := a.Stats().TCPBytesSent, b.Stats().TCPBytesReceived; sent < 100_000 || sent > 110_000 || received != sent {
			t.Errorf("%d bytes were sent over TCP, and %d received", sent, received)
		}
	})
}

func TestStatsTellFailedMembersAndMissingVoters(t *testing.T) {
	virtual(t, 4, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2", "never"} }, func(c *cluster) {
		c.nodes[2].Kill()
		_ = c.nodes[3].Close()
		time.Sleep(time.Minute)
		s := c.nodes[0].Stats()
		if s.Gone != 2 || s.Down != 1 || s.Voters != 4 || s.VotersAlive != 2 {
			t.Errorf("%d are gone and %d down, with %d of %d voters; want 2, 1, and 2 of 4", s.Gone, s.Down, s.VotersAlive, s.Voters)
		}
		if s.Answers == 0 || s.RoundTrips.Counts[0] != s.Answers { // this network has no latency
			t.Errorf("the round trips of %d acks are %v", s.Answers, s.RoundTrips)
		}
	})
}
