package requests

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/engine/rpc"
)

// A caller that has missed the leave keeps sending, for longer than five round trips.
func TestLingerLastsWhileRequestsArrive(t *testing.T) {
	const roundTrip, requests = 10 * time.Millisecond, 30
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(t.Context(), nil, slog.New(slog.DiscardHandler))
		go func() {
			for range requests {
				_, _ = s.Serve(t.Context(), rpc.Request{From: "caller", Text: Pack("work", nil)}) // A refused request counts too.
				time.Sleep(roundTrip)
			}
		}()
		synctest.Wait()
		began := time.Now()
		s.Linger(t.Context(), roundTrip)
		quiet := lingerRoundTrips*roundTrip + lingerSlack
		if after := time.Since(began) - (requests-1)*roundTrip; after < quiet || after > 2*quiet {
			t.Errorf("Linger ends %v after the last request; want %v to %v", after, quiet, 2*quiet)
		}
	})
}
