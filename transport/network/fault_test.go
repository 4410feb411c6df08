package network

import (
	"net/netip"
	"testing"
	"time"
)

func TestAFirewallRefusesOnBehalfOfAHost(t *testing.T) {
	s := newSite(t)
	s.Observe = func(p Passage) { s.hear("refused: %v", p.Fate == Refused) }
	s.Break(Fault{Refuse: true})
	s.a.Dial(addr(2), handler{s, "ours"})
	s.Run(time.Second)
	s.expect(t, "0s refused: true", "1ms ours: "+refused)
}

func TestAStatefulFirewallLetsRepliesIn(t *testing.T) {
	s := newSite(t)
	s.Break(Fault{Lose: 1, Stateful: true, Between: func(_, to *Host) bool { return to == s.a }})
	s.a.Dial(addr(2), handler{s, "outbound"})
	s.b.Dial(addr(1), handler{s, "inbound"})
	s.Run(time.Minute)
	s.expect(t, "2ms outbound: opened")
}

func TestLostConnectionStateAffectsOnlyEarlierConnections(t *testing.T) {
	s, earlier := connected(t)
	s.Break(Fault{Lose: 1, Established: true})
	later := s.a.Dial(addr(2), handler{s, "later"})
	s.Run(time.Second)
	earlier.Send([]byte("lost"))
	later.Send([]byte("delivered"))
	s.Run(time.Minute)
	s.expect(t, "1.002s later: opened", "2.001s theirs: delivered")
}

func TestRandomLatenciesCoverTheirRange(t *testing.T) {
	for name, spread := range map[string]func(*site){
		"Slowest": func(s *site) { s.Slowest += 10 * time.Millisecond },
		"Delay":   func(s *site) { s.Break(Fault{Delay: 10 * time.Millisecond}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			spread(s)
			for range 100 {
				s.a.Send(addr(2), nil)
			}
			s.Run(6 * time.Millisecond)
			half := len(s.heard)
			s.Run(5 * time.Millisecond)
			if half < 35 || half > 65 || len(s.heard) != 100 {
				t.Errorf("%d of 100 packets arrive in the first half of the range, and %d in all of it", half, len(s.heard))
			}
		})
	}
}

func TestSentReportsWhetherAPacketWillArrive(t *testing.T) {
	s := newSite(t)
	s.Sent = func(_ *Host, _ netip.AddrPort, packet []byte, lost bool) { s.hear("%s lost: %v", packet, lost) }
	s.a.Send(addr(2), []byte("to b"))
	s.a.Send(addr(9), []byte("to no host"))
	s.expect(t, "0s to b lost: false", "0s to no host lost: true")
}
