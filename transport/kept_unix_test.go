//go:build unix

package transport

import (
	"syscall"
	"testing"
	"testing/synctest"
)

// limitDescriptors lowers the process's limit of file descriptors until the test ends.
func limitDescriptors(t *testing.T, limit syscall.Rlimit) {
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	limit.Max = usual.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual) })
}

func TestANonMemberTakesAtMostAQuarterOfTheDescriptors(t *testing.T) {
	limitDescriptors(t, syscall.Rlimit{Cur: 1000})
	synctest.Test(t, func(t *testing.T) {
		const member, stranger = "10.0.1.1", "10.0.2.1"
		c := newCrowd(t)
		c.connect(stranger, 250)
		c.expectEvicted(nil)

		c.connect(stranger, 50)
		c.expectEvicted(map[string]int{stranger: 50})

		c.connect(member, 500)
		c.expectEvicted(map[string]int{stranger: 250 - nonMemberSlots})
	})
}

func TestKeptConnectionsTakeAQuarterOfTheDescriptors(t *testing.T) {
	limitDescriptors(t, syscall.Rlimit{Cur: 200})
	synctest.Test(t, func(t *testing.T) {
		kept := make(chan bool, 100)
		keep := func(s *Stream) error { kept <- s.Keep(func() {}); return s.Wait() }
		p := newPair(t, StreamsConfig{}, keep)
		defer p.a.Close()
		defer p.b.Close()
		for range 2 { // connections that have ended count no longer
			end := make(chan struct{})
			for range 60 {
				p.begin(func(s *Stream) error { kept <- s.Keep(func() {}); <-end; return nil })
			}
			count := 0
			for range 120 {
				if <-kept {
					count++
				}
			}
			if count != 100 {
				t.Errorf("both ends together keep %d connections, want 50 each", count)
			}
			close(end)
			synctest.Wait()
		}
	})
}
