//go:build go1.25

package seeds

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A name keeps its addresses while name servers time out, and loses them when they deny that it exists.
func TestTheLastAddressesCountWhileNameServersAreSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var problem atomic.Pointer[net.DNSError]
		at := netip.MustParseAddrPort("10.0.0.1:7946")
		s := New(func(context.Context) ([]string, error) { return []string{"seed", "seed"}, nil },
			func(ctx context.Context, _ string) ([]netip.AddrPort, error) {
				if err := problem.Load(); err != nil {
					time.Sleep(20 * time.Second)
					return nil, err
				}
				return []netip.AddrPort{at}, nil
			})
		find := func(want ...netip.AddrPort) {
			t.Helper()
			began := time.Now()
			if got := s.Find(ctx, netip.AddrPort{}, true); !slices.Equal(got, want) || len(got) > 0 && time.Since(began) > 2*time.Second {
				t.Errorf("%v after %v, want %v", got, time.Since(began), want)
			}
		}
		find(at)
		problem.Store(&net.DNSError{Err: "i/o timeout", IsTimeout: true})
		find(at)
		time.Sleep(time.Minute)
		find(at)
		problem.Store(&net.DNSError{Err: "no such host", IsNotFound: true})
		time.Sleep(30 * time.Second)
		find(at)
		time.Sleep(30 * time.Second)
		find()
		cancel()
		s.Wait()
	})
}

// After the context has ended and Wait has returned, no look-up runs, even if another goroutine is still in Find.
func TestNoLookUpBeginsAfterTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var s *Seeds
		s = New(func(context.Context) ([]string, error) {
			cancel()
			s.Wait()
			return []string{"seed"}, nil
		}, func(context.Context, string) ([]netip.AddrPort, error) {
			t.Error("a look-up begins after Wait has returned")
			return nil, nil
		})
		s.Find(ctx, netip.AddrPort{}, true)
		synctest.Wait()
	})
}
