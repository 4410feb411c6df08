package node_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

// The memory of packets is used again, and empty packets are dropped. Afterwards each suspect still hears of its own suspicion first.
func TestEachPacketHasClaimsOfItsOwn(t *testing.T) {
	n, _ := amid(t, 7)
	var r swim.Ready
	ping := func(now time.Duration, from int, claims ...member.Claim) {
		n.Receive(now, address(from), &swim.Packet{From: claim(from).Name, For: swim.InstanceHash("a", member.Life{Boot: 1}), Claims: claims,
			Probe: probe.Message{Kind: probe.Ping, Name: "a"}})
	}
	for i := 1; i <= 4; i++ {
		suspect := claim(i)
		suspect.State, suspect.From = member.Suspect, "node-7"
		ping(0, 7, suspect)
	}
	for now := time.Duration(0); now < 400*time.Millisecond; now += time.Millisecond {
		if now%(3*time.Millisecond) == 0 { // a round of gossip, which soon has nothing to tell
			n.Waiting(true)
			n.Ready(now, &r, nil)
			n.Waiting(false)
			n.News()
			n.Tick(now, now)
		}
		for i := range 8 {
			ping(now, 1+i%4)
		}
		n.Ready(now, &r, nil)
		for _, p := range r.Packets {
			if p.Probe.Kind == probe.Ack && p.Claims[0].Name != p.To.Name {
				t.Fatalf("at %v, the ack to the suspect %s tells of %s", now, p.To.Name, p.Claims[0].Name)
			}
		}
	}
}
