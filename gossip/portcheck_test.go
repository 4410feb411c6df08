package gossip_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// strayTexts returns what other programs may send, with a first byte that memberlist uses too.
func strayTexts() []string {
	stranger := repair.Row{Claim: member.Claim{Name: "swarm", State: member.Alive, Addr: netip.MustParseAddrPort("192.168.1.9:7946")}}
	join := wirev1.Wire{}.AppendFrame(nil, &swim.Frame{Kind: swim.FrameOpen, Join: true, Rows: []repair.Row{stranger}})
	texts := []string{string(join), string(join[:len(join)/2]), "\xf4\x05label"}
	for _, kind := range []swim.FrameKind{swim.FramePing, swim.FrameAck, swim.FrameRefusal} {
		texts = append(texts, string(wirev1.Wire{}.AppendFrame(nil, &swim.Frame{Kind: kind})))
	}
	for first := range rune(14) {
		for _, rest := range []string{"", "\n", "\x00\x00\x08\x04\xd2\x16\x2f", "\xc0", "\x80", "\x90", "hello"} {
			texts = append(texts, string(first)+rest)
		}
	}
	return texts
}

// The stray connections arrive over the management network, whose address the node would also guess.
func TestAPortCheckDoesNotChooseTheNetwork(t *testing.T) {
	for name, isOriginal := range map[string]bool{"the first peer is an original": true, "it runs nekton": false} {
		t.Run(name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.name("e1")
				h := s.routedHost("e1")
				h.subnets, h.target = []string{management, h.first + "/8"}, "192.168.1.1"
				g := s.launchOn(h, "e1", "")
				for _, text := range strayTexts() {
					conn, err := s.Host("script").Dial(s.Context(), "tcp", "e1:7946")
					s.must(err)
					_, _ = conn.Write([]byte(text)) // the node may hang up first
					time.Sleep(50 * time.Millisecond)
					_ = conn.Close()
				}

				h.locked(func() { h.target = "" })
				if isOriginal {
					o := s.launchOriginal("e2")
					time.Sleep(20 * time.Second)
					s.expectListedAt(o, "e1", h.first)
				} else {
					s.start("e2")
				}
				s.expectAddr(g, h.first)
			})
		})
	}
}
