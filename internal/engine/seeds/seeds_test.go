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

// A watcher runs Watch on one name, and counts what happens.
type watcher struct {
	*Seeds
	isEmpty         atomic.Bool  // the name has no address
	lookUps, joined atomic.Int64 // joined is the number of addresses that join got last
}

func watch(t *testing.T) *watcher {
	w := new(watcher)
	names := func(context.Context) ([]string, error) { return []string{"seed"}, nil }
	w.Seeds = New(names, func(context.Context, string) ([]netip.AddrPort, error) {
		w.lookUps.Add(1)
		if w.isEmpty.Load() {
			return nil, nil
		}
		return []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:7946")}, nil
	})
	state := func() (netip.AddrPort, bool) { return netip.AddrPort{}, false }
	go w.Watch(t.Context(), RefreshInterval, state, func(addrs []netip.AddrPort) { w.joined.Store(int64(len(addrs))) })
	time.Sleep(5500 * time.Millisecond)
	return w
}

func TestExpediteCausesAtMostOneLookUpPerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.lookUps.Store(0)
		for range 595 {
			w.Expedite()
			time.Sleep(100 * time.Millisecond)
		}
		if got := w.lookUps.Load(); got != 60 {
			t.Errorf("%d look-ups in a minute of calls, want 60", got)
		}
		time.Sleep(time.Second)
		w.lookUps.Store(0)
		time.Sleep(10 * RefreshInterval)
		if got := w.lookUps.Load(); got != 10 {
			t.Errorf("%d look-ups in the next ten intervals, want 10", got)
		}
	})
}

func TestOnlyARegularRoundRemovesTheLastAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.isEmpty.Store(true)
		w.Expedite()
		time.Sleep(24 * time.Second)
		if w.lookUps.Load() != 2 || w.joined.Load() != 1 {
			t.Errorf("%d look-ups have left %d addresses, want 2 and 1", w.lookUps.Load(), w.joined.Load())
		}
		time.Sleep(time.Second)
		if w.joined.Load() != 0 {
			t.Error("the address has outlasted the regular round")
		}
	})
}
