package memberlist

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// The first process of c returns from a partition after another one has taken its name.
func TestAReplacedProcessDoesNotUnlistItsSuccessor(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		a, b, first := l.start("a", 0, nil), l.start("b", 1, nil), l.start("c", 2, nil)
		join(t, a, b, first)
		time.Sleep(5 * time.Second)
		heal := l.Cut(func(from, to netip.AddrPort) bool { return from.String() == hostAddr(2) || to.String() == hostAddr(2) })
		time.Sleep(2 * time.Minute)
		successor := l.start("c", 3, nil)
		join(t, successor, a)
		time.Sleep(time.Minute)
		heal()
		for range 10 {
			_, _ = successor.Join([]string{hostAddr(2)})
			time.Sleep(30 * time.Second)
		}
		successor.mu.Lock()
		isApart := successor.core.IsUnlisted()
		successor.mu.Unlock()
		if isApart || successor.NumMembers() != 3 {
			t.Errorf("the successor is unlisted: %v, and has the members %v", isApart, successor.Members())
		}
		for _, m := range append(a.Members(), b.Members()...) {
			if m.Name == "c" && m.Address() != hostAddr(3) {
				t.Errorf("c is listed at %s", m.Address())
			}
		}
	})
}
