package network

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A site is a network of two hosts, and what is heard there.
type site struct {
	Virtual
	*Network
	a, b  *Host
	heard []string
}

func newSite(t *testing.T) *site {
	s := &site{}
	s.Network = New(&s.Virtual, rand.New(rand.NewPCG(1, 1)))
	s.Fastest, s.Slowest = time.Millisecond, time.Millisecond
	for i, h := range []**Host{&s.a, &s.b} {
		var err error
		if *h, err = s.Start(string(rune('a'+i)), addr(i+1), server{s}); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func addr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7)
}

func (s *site) hear(format string, args ...any) {
	s.heard = append(s.heard, fmt.Sprintf("%v ", s.Now())+fmt.Sprintf(format, args...))
}

type server struct{ s *site }

func (v server) Packet(_ *Host, b []byte) { v.s.hear("packet %s", b) }
func (v server) Accept(s *Stream) Handler { return handler{v.s, "theirs"} }

type handler struct {
	s    *site
	name string
}

func (h handler) Opened()           { h.s.hear("%s: opened", h.name) }
func (h handler) Received(b []byte) { h.s.hear("%s: %s", h.name, b) }
func (h handler) Ended(err error)   { h.s.hear("%s: %v", h.name, err) }

// expect compares what was heard so far, and forgets it.
func (s *site) expect(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(s.heard, want) {
		t.Errorf("heard:\n%s\nwant:\n%s", strings.Join(s.heard, "\n"), strings.Join(want, "\n"))
	}
	s.heard = nil
}

func TestSimultaneousEventsRunInTheOrderOfScheduling(t *testing.T) {
	var v Virtual
	var got []int
	for i := range 100 {
		v.After(time.Duration(i%3)*time.Second, func() { got = append(got, i%3*100+i) })
	}
	v.Run(2 * time.Second)
	if len(got) != 100 || !slices.IsSorted(got) || v.Now() != 2*time.Second {
		t.Errorf("at %v: %v", v.Now(), got)
	}
}

func TestAConnectionDeliversItsDataInOrderBeforeEOF(t *testing.T) {
	s := newSite(t)
	c := s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(2 * time.Millisecond)
	c.Send([]byte("one"))
	c.Send([]byte("two"))
	c.Close()
	s.Run(time.Second)
	s.expect(t, "2ms ours: opened", "3ms theirs: one", "4ms theirs: two", "4ms theirs: "+io.EOF.Error())
}

func TestAClosedPortRefusesAndAFailedHostIsSilent(t *testing.T) {
	s := newSite(t)
	s.a.Dial(addr(9), handler{s, "nobody"})
	s.Run(time.Second)
	s.b.Stop()
	s.a.Dial(addr(2), handler{s, "stopped"})
	s.Run(time.Second)
	s.b.PowerOff()
	s.a.Dial(addr(2), handler{s, "off"})
	s.Run(time.Hour)
	s.expect(t, "2ms nobody: "+refused, "1.002s stopped: "+refused)
}

func TestACutHoldsUpConnectionsAndLosesPackets(t *testing.T) {
	s := newSite(t)
	c := s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	mend := s.Break(Fault{Lose: 1, Between: func(from, _ *Host) bool { return from == s.a }})
	c.Send([]byte("late"))
	s.a.Send(addr(2), []byte("lost"))
	s.b.Send(addr(1), []byte("free"))
	s.a.Dial(addr(2), handler{s, "second"})
	s.Run(500 * time.Millisecond)
	mend()
	s.Run(time.Minute)
	// Segments are sent again after 200 and 400 ms, the first of a connection after 1 s.
	s.expect(t, "2ms ours: opened", "1.001s packet free", "1.601s theirs: late", "2.002s second: opened")
}

func TestAFaultAffectsOnlyTheTrafficThatItSelects(t *testing.T) {
	for _, test := range []struct {
		what  string
		fault Fault
		want  []string
	}{
		{"none", Fault{}, []string{"1ms packet a", "1ms packet bbb", "2ms ours: opened"}},
		{"packets", Fault{Lose: 1, Only: Packets}, []string{"2ms ours: opened"}},
		{"streams", Fault{Lose: 1, Only: Streams}, []string{"1ms packet a", "1ms packet bbb"}},
		{"large ones", Fault{Lose: 1, Above: 2}, []string{"1ms packet a", "2ms ours: opened"}},
		{"repeated", Fault{Repeat: 1, Only: Packets},
			[]string{"1ms packet a", "1ms packet bbb", "2ms packet a", "2ms packet bbb", "2ms ours: opened"}},
	} {
		t.Run(test.what, func(t *testing.T) {
			s := newSite(t)
			s.Break(test.fault)
			s.a.Send(addr(2), []byte("a"))
			s.a.Send(addr(2), []byte("bbb"))
			s.a.Dial(addr(2), handler{s, "ours"})
			s.Run(100 * time.Millisecond)
			s.expect(t, test.want...)
		})
	}
}

func TestAProcessThatEndsResetsItsConnections(t *testing.T) {
	s := newSite(t)
	s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	s.b.Stop()
	s.Run(time.Second)
	s.expect(t, "2ms ours: opened", "1.001s ours: "+syscall.ECONNRESET.Error())
}

func TestARouterThatRestartsEndsConnectionsAndNothingElse(t *testing.T) {
	s := newSite(t)
	s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	s.b.Reset()
	s.Run(time.Second)
	s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	s.expect(t, "2ms ours: opened", "1.001s ours: "+reset, "1.001s theirs: "+reset, "2.002s ours: opened")
}

func TestAFirewallBlocksInboundTrafficAndAllowsOutboundConnections(t *testing.T) {
	s := newSite(t)
	s.Break(Fault{Lose: 1, Only: Entry, Between: func(_, to *Host) bool { return to == s.a }})
	s.b.Send(addr(1), []byte("packet"))
	s.b.Dial(addr(1), handler{s, "into it"})
	c := s.a.Dial(addr(2), handler{s, "out of it"})
	s.Run(2 * time.Millisecond)
	c.Send([]byte("question"))
	s.Run(time.Millisecond)
	c.peer.Send([]byte("answer"))
	s.Run(time.Minute)
	s.expect(t, "2ms out of it: opened", "3ms theirs: question", "4ms out of it: answer")
}

func TestTheLowestRateApplies(t *testing.T) {
	for _, rates := range [][]int{{10_000, 10_000_000}, {10_000_000, 10_000}, {10_000, 0}} {
		t.Run(fmt.Sprint("rates=", rates), func(t *testing.T) {
			s := newSite(t)
			for _, rate := range rates {
				s.Break(Fault{Rate: rate})
			}
			if took := s.reserveLinks(hop{from: s.a, to: s.b, what: Streams}, 100_000); took != 10*time.Second {
				t.Errorf("with limits of %v bytes per second, 100 kB take %v", rates, took)
			}
		})
	}
}
