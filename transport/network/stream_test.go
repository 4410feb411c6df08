package network

import (
	"io"
	"syscall"
	"testing"
	"time"
)

var (
	reset   = syscall.ECONNRESET.Error()
	refused = syscall.ECONNREFUSED.Error()
)

// connected returns a site at the time 1 s, and a's end of an open connection to b.
func connected(t *testing.T) (*site, *Stream) {
	s := newSite(t)
	c := s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	s.expect(t, "2ms ours: opened")
	return s, c
}

func TestDataStaysInOrderWhenTheLatencyFalls(t *testing.T) {
	s, c := connected(t)
	mend := s.Break(Fault{Latency: 100 * time.Millisecond})
	c.Send([]byte("one"))
	s.Run(200 * time.Millisecond)
	s.expect(t, "1.101s theirs: one")
	c.Send([]byte("two"))
	s.Run(10 * time.Millisecond)
	mend()
	c.Send([]byte("three"))
	s.Run(time.Second)
	s.expect(t, "1.211s theirs: two", "1.301s theirs: three")
}

func TestAnExitClosesIdleConnectionsAndResetsBusyOnes(t *testing.T) {
	s, _ := connected(t)
	s.b.Exit()
	s.a.Dial(addr(2), handler{s, "next"})
	s.Run(time.Second)
	s.expect(t, "1.001s ours: EOF", "1.002s next: "+refused)

	s, c := connected(t)
	c.Send([]byte("in transit"))
	c.Send([]byte("unsent"))
	s.a.Exit()
	s.Run(time.Second)
	s.expect(t, "1.001s theirs: in transit", "1.002s theirs: "+reset)
}

func TestAnEndThatIsToldOfAnInterruptionResetsLaterData(t *testing.T) {
	s, c := connected(t)
	s.b.Interrupt(io.EOF, func(end *Host, inbound bool) bool { return end == s.b && inbound })
	s.Run(time.Second)
	c.Send([]byte("late"))
	s.Run(time.Second)
	s.expect(t, "1.001s theirs: EOF", "2.001s ours: "+reset)
}

func TestAPendingConnectionOutlivesAResetAndAReboot(t *testing.T) {
	s := newSite(t)
	c := s.a.Dial(addr(2), handler{s, "ours"})
	s.a.Reset()
	s.b.PowerOff()
	s.Run(500 * time.Millisecond)
	if c.Peer() != nil {
		t.Error("the connection has a peer before it is open")
	}
	if _, err := s.Start("b", addr(2), server{s}); err != nil {
		t.Fatal(err)
	}
	s.Run(time.Second)
	s.expect(t, "1.004s ours: opened")
}

func TestAClosedAttemptIsNotRepeated(t *testing.T) {
	s := newSite(t)
	s.Observe = func(p Passage) { s.hear("lost: %v", p.Fate == Lost) }
	s.b.PowerOff()
	c := s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(2 * time.Second)
	c.Close()
	s.Run(time.Minute)
	s.expect(t, "0s lost: true", "1s lost: true")
}

// The large transfer would take 10 s. It yields the link after every two segments.
func TestConnectionsShareALimitedLink(t *testing.T) {
	s, large := connected(t)
	small := s.a.Dial(addr(2), handler{s, "small"})
	s.Run(time.Second)
	s.Break(Fault{Rate: 10 * segment})
	large.Send(make([]byte, 100*segment))
	small.Send([]byte("fourteen bytes"))
	s.Run(time.Second)
	s.expect(t, "1.002s small: opened", "2.201s theirs: fourteen bytes")
	large.Reset()
	s.Run(time.Second)
	s.expect(t, "3.001s theirs: "+reset)
}

func TestASlowTransferToAClosedEndIsReset(t *testing.T) {
	s, c := connected(t)
	s.Break(Fault{Rate: 10 * segment})
	c.Send(make([]byte, 100*segment))
	s.b.Interrupt(io.EOF, func(end *Host, _ bool) bool { return end == s.b })
	s.Run(time.Second)
	s.expect(t, "1.001s theirs: EOF", "1.2s ours: "+reset)
}
