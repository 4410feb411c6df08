package transport

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestStreamsCountTheirBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, StreamsConfig{}, echo)
		defer p.close()
		expectError(t, "the exchange", p.open(t.Context(), hello), nil)
		testkit.Expect(t, "bytes sent", p.a.Sent(), 5)
		testkit.Expect(t, "bytes received", p.a.Received(), 5)
	})
}

func TestZeroLimitsMeanTheDefaults(t *testing.T) {
	testkit.Expect(t, "the limits", Limits{}.WithDefaults(), Limits{DefaultMaxStream, DefaultStreamTimeout})
}

func TestRenewRestartsTheTimeoutAndWaitHasNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, StreamsConfig{}, func(s *Stream) error {
			time.Sleep(time.Second)
			s.Renew()
			return linger(s)
		})
		defer p.close()
		began := time.Now()
		expectError(t, "Wait", p.open(t.Context(), (*Stream).Wait), io.EOF)
		testkit.Expect(t, "the lifetime of the connection", time.Since(began), time.Second+DefaultStreamTimeout)
	})
}

func TestNothingStartsAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, StreamsConfig{}, echo)
		p.close()
		testkit.Expect(t, "Run", p.a.Run(func() {}), false)
		expectError(t, "Go", <-p.begin(hello), net.ErrClosed)
	})
}

func TestAnUnauthenticatedConnectionReturnsItsBudgetWhenItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, StreamsConfig{Member: func(netip.Addr) bool { return false }}, func(s *Stream) error {
			expand := s.Conn().(interface{ Expand(int) error }).Expand
			expectError(t, "reserving the whole budget", expand(unauthBytesTotal), nil)
			expectError(t, "reserving more", expand(1), ErrTooManyStrangers)
			expectError(t, "receiving more than any connection may", linger(s), ErrTooManyStrangers)
			return nil
		})
		defer p.close()
		for range 2 {
			err := p.open(t.Context(), func(s *Stream) error {
				expectError(t, "reserving for an outbound connection", s.conn.Expand(2*unauthBytesTotal), nil)
				_, err := s.Conn().Write(make([]byte, unauthBytesPerConn+1))
				return errors.Join(err, linger(s))
			})
			expectError(t, "the sender", err, nil)
		}
	})
}
