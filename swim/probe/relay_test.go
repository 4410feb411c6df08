package probe

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

// A leave is accepted without a probe, so the member may be invented, and a relay must not ping it.
func TestARelayPingsOnlyAdmittedMembers(t *testing.T) {
	at := netip.MustParseAddrPort("10.66.0.1:22")
	table := member.New(member.Config{MaxMembers: 9}, member.Claim{Name: "self", Addr: netip.MustParseAddrPort("10.0.0.1:7946")})
	table.Apply(0, member.Claim{Name: "x", Addr: at, State: member.Left, Stamp: member.Stamp{Incarnation: 1}}, member.Gossip)
	p := New(Config{ProbeInterval: time.Second, ProbeTimeout: 500 * time.Millisecond, DialSoon: true}, rand.New(rand.NewPCG(1, 2)))
	out := p.Receive(0, Peer{Name: "q"}, Message{Kind: PingReq, Name: "x", Addr: at}, table.View())
	if len(out.Dials) != 0 || len(out.Sends) != 1 || out.Sends[0].Msg.Kind != Nack {
		t.Errorf("a ping-req for a member that was never admitted causes %+v", out)
	}
}

// An unhealthy prober waits for seconds. By then, a target that has acked to the relay may be dead.
func TestARelayDropsAVeryLateAck(t *testing.T) {
	view := views(3)[0]
	for after, passes := range map[time.Duration]bool{200 * time.Millisecond: true, 800 * time.Millisecond: true,
		1200 * time.Millisecond: false} {
		t.Run(fmt.Sprint("after=", after), func(t *testing.T) {
			p := New(Config{ProbeTimeout: 500 * time.Millisecond}, rand.New(rand.NewPCG(1, 2)))
			ping := p.Receive(0, Peer{Name: "n1"}, Message{Kind: PingReq, Name: "n2", Addr: view.Get("n2").Addr, Wait: time.Minute},
				view).Sends[0].Msg
			for now := time.Duration(0); now < after; now += 100 * time.Millisecond {
				p.Tick(now, now, view)
			}
			if out := p.Receive(after, Peer{Name: "n2"}, Message{Kind: Ack, Seq: ping.Seq}, view); len(out.Sends) == 1 != passes {
				t.Errorf("an ack after %v is forwarded: %v", after, !passes)
			}
		})
	}
}

// Lifeguard §IV-A: the nack is sent after 80 % of the prober's wait, and a later ack is still forwarded.
func TestARelayNacksInTimeAndForwardsOneLateAck(t *testing.T) {
	r := newRig(t, 3, func(cfg *Config) { cfg.Rules = member.Lifeguard })
	r.receive("n2", Message{Kind: PingReq, Name: "n1", Addr: numbered(1).Addr, Wait: time.Second})
	r.run(950 * ms)
	out := r.Receive(r.now, r.sends[0].To, Message{Kind: Ack, Seq: r.sends[0].Msg.Seq}, r.view)
	testkit.Expect(t, "the ack shows that the relay is connected", out.Answered, true)
	r.record(out)
	r.ack(r.sends[0])
	r.expectTimeline("n2", "nack 400ms, ack 950ms")
}

func TestARelayDoesNotVouchForItself(t *testing.T) {
	r := newRig(t, 3)
	r.relay("n0", member.Life{})
	r.expectTimeline("n0", "")
	r.expectTimeline("n2", "nack 0s")
}

func TestARelayKeepsItsPingsApart(t *testing.T) {
	r := newRig(t, 4)
	r.relay("n1", member.Life{})
	r.relay("n3", member.Life{})
	r.ack(r.sent(Ping, "n3")[0])
	testkit.Expect(t, "the member that the relay vouches for", r.sends[2].Msg.Target, "n3")
}
