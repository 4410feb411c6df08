package transport

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// A host's share of the slots is full of connections that wait for the application. They are busy, and cannot be evicted.
func TestBusyConnectionsKeepTheirSlotsUnlessTheyAreExempt(t *testing.T) {
	for name, test := range map[string]struct {
		prepare  func(*Stream)
		rejected uint64
	}{
		"after a read":     {func(s *Stream) { _, _ = s.Conn().Read(nil) }, 1},
		"after a write":    {func(s *Stream) { _, _ = s.Conn().Write(nil) }, 1},
		"exempt":           {func(s *Stream) { s.Exempt() }, 0},
		"no longer exempt": {func(s *Stream) { s.Exempt()() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, StreamsConfig{Member: func(netip.Addr) bool { return false }}, func(s *Stream) error {
					test.prepare(s)
					time.Sleep(time.Minute)
					return nil
				})
				defer p.close()
				for range maxIncoming / nonMemberShare {
					p.begin(linger)
				}
				time.Sleep(2 * evictableAfter)
				ended := p.begin(linger)
				synctest.Wait()
				testkit.Expect(t, "rejected connections", p.b.Rejected(), test.rejected)
				testkit.Expect(t, "the new connection has ended", len(ended) > 0, test.rejected > 0)
			})
		})
	}
}

// In a burst, all connections have only just been accepted, and most are about to finish.
func TestANewConnectionWaitsBrieflyBeforeItEvictsAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accepted := make(chan *Stream, maxIncoming)
		p := newPair(t, StreamsConfig{}, func(s *Stream) error {
			s.Prove()
			accepted <- s
			return linger(s)
		})
		defer p.close()
		connect := func() (*Stream, time.Duration) {
			began := time.Now()
			go p.a.OpenExempt(t.Context(), ap("10.0.0.2:7"), linger)
			s := <-accepted
			synctest.Wait()
			return s, time.Since(began)
		}
		var last *Stream
		for range maxIncoming {
			last, _ = connect()
		}
		for _, step := range []struct {
			name     string
			event    func(*Stream)
			wait     time.Duration
			rejected uint64
		}{
			{"a connection ends", func(s *Stream) { s.Conn().Close() }, time.Millisecond, 0},
			{"a connection becomes exempt", func(s *Stream) { s.Exempt() }, time.Millisecond, 0},
			{"no slot becomes free", func(*Stream) {}, slotWait, 1},
			{"the others have been idle for long enough", func(*Stream) {}, 0, 2},
		} {
			previous := last
			waited := time.Duration(0)
			time.AfterFunc(time.Millisecond, func() { step.event(previous) })
			last, waited = connect()
			testkit.Expect(t, step.name+": the wait", waited, step.wait)
			testkit.Expect(t, step.name+": evictions", p.b.Rejected(), step.rejected)
		}
	})
}
