//go:build unix

package transport

import (
	"syscall"
	"testing"
	"testing/synctest"
)

func TestKeptConnectionsTakeAQuarterOfTheDescriptors(t *testing.T) {
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 200, Max: usual.Max}); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual)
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
