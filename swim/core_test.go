package swim_test

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// After a stall, suspects get the lost time in addition, whether a packet or the timer comes first.
func TestAnyInputDetectsAStall(t *testing.T) {
	for _, packetFirst := range []bool{false, true} {
		claim := func(name string, state member.State, last byte) member.Claim {
			return member.Claim{Name: name, State: state, From: "c", Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1},
				Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 7946)}
		}
		core := swim.New(swim.Config{
			Self: claim("a", member.Alive, 1), Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeTimeout: time.Second / 2,
			ProbeInterval: time.Second,
			SuspicionMult: 4, MaxMembers: 10, HealInterval: time.Second, TombstoneTTL: time.Hour, Budget: 1400,
		})
		for i, name := range []string{"b", "c"} {
			there := claim(name, member.Alive, byte(i+2))
			core.Frame(0, &swim.Dial{To: there.Addr}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: there}})
		}
		core.Receive(0, claim("c", member.Alive, 3).Addr,
			&swim.Packet{From: "c", For: swim.Mark("a", member.Life{Boot: 1}), Claims: []member.Claim{claim("b", member.Dead, 2)}})
		var r swim.Ready
		core.Ready(0, false, &r)
		now := time.Minute
		if packetFirst {
			core.Receive(now, claim("c", member.Alive, 3).Addr, &swim.Packet{From: "c"})
			core.Ready(now, false, &r)
		}
		core.Tick(now, now)
		if got := core.View().Get("b").State; got != member.Suspect {
			t.Errorf("after a stall of a minute (packet first: %v), the suspect is %v", packetFirst, got)
		}
	}
}

// A packet that was recorded on its way to another member, or to an earlier process, must change nothing.
func TestUpdatesForAnotherProcessAreIgnored(t *testing.T) {
	life := member.Life{Boot: 2}
	claim := func(name string, state member.State, last byte) member.Claim {
		return member.Claim{Name: name, State: state, From: "c", Stamp: member.Stamp{Life: life, Incarnation: 1},
			Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 7946)}
	}
	for _, c := range []struct {
		receiver string
		mark     uint32
		want     member.State
		pieces   int
	}{
		{"this process", swim.Mark("a", life), member.Suspect, 1},
		{"another member", swim.Mark("d", life), member.Alive, 0},
		{"an earlier process", swim.Mark("a", member.Life{Boot: 1}), member.Alive, 0},
	} {
		core := swim.New(swim.Config{Self: claim("a", member.Alive, 1), Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""),
			ProbeInterval: time.Second, ProbeTimeout: time.Second / 2, SuspicionMult: 4, Budget: 1400})
		accuser := claim("c", member.Alive, 3)
		for _, peer := range []member.Claim{claim("b", member.Alive, 2), accuser} {
			core.Frame(0, &swim.Dial{To: peer.Addr}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: peer}})
		}
		p := swim.Packet{From: "c", For: c.mark, Claims: []member.Claim{claim("b", member.Suspect, 2)}, Pieces: [][]byte{{1}}}
		core.Receive(0, accuser.Addr, &p)
		if got := core.View().Get("b").State; got != c.want || len(p.Pieces) != c.pieces {
			t.Errorf("after a packet for %s, b is %v and %d pieces remain, want %v and %d", c.receiver, got, len(p.Pieces), c.want, c.pieces)
		}
	}
}

// Acks must not use up the retransmissions of a leave before the first gossip round.
func TestAcksDeferUpdatesToADueGossipRound(t *testing.T) {
	claim := func(i int) member.Claim {
		return member.Claim{Name: string(rune('a' + i)), State: member.Alive, Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1},
			Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)}
	}
	core := swim.New(swim.Config{
		Self: claim(0), Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Hour, ProbeTimeout: time.Hour,
		GossipInterval: time.Second / 5, GossipNodes: 3, RetransmitMult: 4, MaxMembers: 10, HealInterval: time.Hour, TombstoneTTL: time.Hour,
		Budget: 1400,
	})
	for i := 1; i < 10; i++ {
		core.Frame(0, &swim.Dial{To: claim(i).Addr}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: claim(i)}})
	}
	now := time.Duration(0)
	hears := func(p *swim.Packet) {
		p.From, p.For = "c", swim.Mark("a", member.Life{Boot: 1})
		core.Receive(now, claim(2).Addr, p)
	}
	for ; now < 10*time.Second; now += time.Second / 10 { // until the joins have been disseminated
		hears(&swim.Packet{Probe: probe.Message{Kind: probe.Ping, Name: "a"}})
		core.Tick(now, now)
		core.Ready(now, false, new(swim.Ready))
	}
	gone := claim(1)
	gone.State = member.Left
	hears(&swim.Packet{Claims: []member.Claim{gone}})
	for range 20 {
		hears(&swim.Packet{Probe: probe.Message{Kind: probe.Ping, Name: "a"}})
	}
	core.Ready(now, false, new(swim.Ready))
	core.Tick(now, now)
	told, r := 0, swim.Ready{}
	core.Ready(now, false, &r)
	for _, p := range r.Packets {
		if p.Probe.Kind == 0 && len(p.Claims) > 0 && p.Claims[0].Name == gone.Name {
			told++
		}
	}
	if told < 3 {
		t.Errorf("the first round has sent the leave to %d members, want 3", told)
	}
}

// A response that is the first input after a stall ends its probe at once.
func TestAResponseAfterAStallIsNotPostponed(t *testing.T) {
	core := swim.New(swim.Config{
		Self: member.Claim{Name: "a"}, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second,
		MaxMembers: 10, HealInterval: time.Second,
	})
	to := probe.Peer{Name: "b", Addr: netip.MustParseAddrPort("10.0.0.2:7946")}
	core.Ping(0, to)
	var r swim.Ready
	core.Ready(0, false, &r)
	now := time.Minute
	core.Refused(now, &swim.Dial{To: to.Addr, First: swim.Frame{Kind: swim.FramePing, Name: to.Name, Seq: r.Packets[0].Probe.Seq}})
	core.Ready(now, false, &r)
	core.Tick(now, now)
	if core.Ready(now, false, &r); len(r.Pings) != 1 || !r.Pings[0].Refused {
		t.Errorf("b has refused the connection, and the results are %v", r.Pings)
	}
}

// An ack with another sequence number may be a replay.
func TestAReplayedAckIsRejected(t *testing.T) {
	core := swim.New(swim.Config{
		Self: member.Claim{Name: "a"}, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second,
		MaxMembers: 10, HealInterval: time.Second,
	})
	ping := &swim.Dial{To: netip.MustParseAddrPort("10.0.0.2:7946"), First: swim.Frame{Kind: swim.FramePing, Seq: 5}}
	for seq, want := range map[uint32]bool{4: false, 5: true} {
		if _, ok := core.Frame(0, ping, &swim.Frame{Kind: swim.FrameAck, Seq: seq}); ok != want {
			t.Errorf("ack %d is accepted for ping 5: %v", seq, ok)
		}
	}
}

// Where UDP is blocked, members that list this node ping it over TCP.
func TestAPingOverTCPShowsReachability(t *testing.T) {
	core := swim.New(swim.Config{
		Self: member.Claim{Name: "a"}, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second,
		MaxMembers: 10, HealInterval: time.Second,
	})
	core.Frame(100*time.Millisecond, nil, &swim.Frame{Kind: swim.FramePing, Name: "a"})
	core.Frame(200*time.Millisecond, nil, &swim.Frame{Kind: swim.FramePing, Name: "a former member"})
	if got := core.Pinged(); got != 100*time.Millisecond {
		t.Errorf("the last ping was at %v, want 100ms", got)
	}
}

// A connection that is refused at another address is no evidence about the member.
func TestOnlyARefusalAtTheMembersAddressCounts(t *testing.T) {
	claim := func(name string, last byte) member.Claim {
		return member.Claim{Name: name, State: member.Alive, Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1},
			Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 7946)}
	}
	for last, want := range map[byte]bool{2: true, 3: false} {
		core := swim.New(swim.Config{
			Self: claim("a", 1), Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second, SuspicionMult: 4,
			MaxMembers: 10, HealInterval: time.Second,
		})
		b := claim("b", 2)
		core.Frame(0, &swim.Dial{To: b.Addr}, &swim.Frame{Kind: swim.FrameAck, From: repair.Row{Claim: b}})
		b.State, b.From = member.Suspect, "c"
		core.Receive(0, claim("c", 4).Addr, &swim.Packet{From: "c", For: swim.Mark("a", member.Life{Boot: 1}), Claims: []member.Claim{b}})
		core.Refused(time.Second, &swim.Dial{To: claim("b", last).Addr, First: swim.Frame{Kind: swim.FramePing, Name: "b"}})
		if m := core.View().Get("b"); m.State != member.Suspect || m.Suspicion.Refused > 0 != want {
			t.Errorf("refused at 10.0.0.%d, the suspect b at 10.0.0.2 is %+v", last, m)
		}
	}
}

// On memberlist's wire protocol, a list does not name its sender. If no member has its source address, it could never be corrected.
func TestAListWithoutASenderDoesNotProveUnreachability(t *testing.T) {
	claim := func(name string, last byte) member.Claim {
		return member.Claim{Name: name, State: member.Alive, Stamp: member.Stamp{Incarnation: 1},
			Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, last}), 7946)}
	}
	for second, want := range map[byte]bool{2: true, 9: false} {
		core := swim.New(swim.Config{
			Self: claim("a", 1), Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev1.Wire{}, ProbeInterval: time.Second, SuspicionMult: 4,
			MaxMembers: 10, HealInterval: time.Second,
		})
		for i, from := range []byte{2, 2, second} {
			core.Frame(time.Duration(i)*time.Second/2, &swim.Dial{To: claim("", from).Addr}, &swim.Frame{
				Kind: swim.FrameOpen, Rows: []repair.Row{{Claim: claim("b", 2)}, {Claim: claim("c", 3)}},
			})
		}
		if core.Apart() != want {
			t.Errorf("the lists of b and of 10.0.0.%d omit this node; Apart is %v", second, !want)
		}
	}
}

func TestAFailedAdmissionIsReported(t *testing.T) {
	a, b, x := process("a", 1, 1), process("b", 1, 2), process("x", 1, 9)
	core := coreWith(a, b)
	core.Receive(0, b.Addr, &swim.Packet{From: "b", For: swim.Mark("a", a.Stamp.Life), Claims: []member.Claim{x.Claim}})
	var r swim.Ready
	for now := time.Duration(0); now < time.Second; now = r.Next {
		core.Frame(now, &swim.Dial{To: b.Addr}, &swim.Frame{Kind: swim.FrameAck, From: b}) // so that a is not isolated
		core.Tick(now, now)
		core.Ready(now, false, &r)
	}
	if unmet := core.Unmet(); len(unmet) != 1 || unmet[0].Claim.Name != "x" || core.View().Get("x").State != member.Unknown {
		t.Errorf("x has not responded; reported: %v", unmet)
	}
}

func TestZeroLimitsHaveDefaults(t *testing.T) {
	core := swim.New(swim.Config{Self: process("a", 1, 1).Claim, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New("")})
	b := process("b", 1, 2)
	core.Frame(0, &swim.Dial{To: b.Addr}, &swim.Frame{Kind: swim.FrameAck, From: b})
	core.Tick(0, 0)
	if next := core.Repairs().Next(); core.View().Live() != 2 || next <= 0 || next > 6*time.Second {
		t.Errorf("%d members, next reconnect turn at %v; want 2, and at most 6s", core.View().Live(), next)
	}
}

func TestStallsAreReported(t *testing.T) {
	core := swim.New(swim.Config{
		Self: process("a", 1, 1).Claim, Rand: rand.New(rand.NewPCG(1, 2)), Wire: wirev2.New(""), ProbeInterval: time.Second,
	})
	var r swim.Ready
	core.Tick(time.Hour, time.Hour)
	core.Ready(time.Hour, false, &r)
	if end, _ := core.LastStall(); end != 0 {
		t.Errorf("the first input counts as a stall that ends at %v", end)
	}
	now := r.Next + 3*time.Second
	core.Tick(now, now)
	if end, length := core.LastStall(); end != now || length != now-time.Hour {
		t.Errorf("got a stall of %v until %v, want %v until %v", length, end, now-time.Hour, now)
	}
	if soon, later := core.WorstDelay(now), core.WorstDelay(now+2*time.Minute); soon != 3*time.Second || later != 0 {
		t.Errorf("the worst delay is %v, and two minutes later %v; want 3s and 0s", soon, later)
	}
}

// A relay is refused before the target is suspect. That still counts afterwards, when a container's address may be gone.
func TestARefusalBeforeTheSuspicionCounts(t *testing.T) {
	a, b, c := process("a", 1, 1), process("b", 1, 2), process("c", 1, 3)
	core, now := coreWith(a, b, c), time.Millisecond
	core.Receive(now, c.Addr, &swim.Packet{From: "c", Probe: probe.Message{Kind: probe.PingReq, Name: "b", Addr: b.Addr}})
	var r swim.Ready
	core.Ready(now, false, &r)
	core.Refused(now, &r.Dials[0])
	b.State, b.From, b.Refused = member.Suspect, "c", true
	core.Receive(now, c.Addr, &swim.Packet{From: "c", For: swim.Mark("a", a.Stamp.Life), Claims: []member.Claim{b.Claim}})
	if got := core.View().Get("b").Suspicion; got.Refused != now {
		t.Errorf("the suspicion has no refusal: %+v", got)
	}
}

func TestAnIsolatedNodeQueuesItsRefutation(t *testing.T) {
	a, b := process("a", 1, 1), process("b", 1, 2)
	core, r := coreWith(a, b), swim.Ready{}
	for !core.CutOff() && r.Next < time.Minute {
		now := r.Next
		core.Tick(now, now)
		core.Ready(now, false, &r)
	}
	a.State, a.From = member.Suspect, "b"
	core.Receive(r.Next, b.Addr, &swim.Packet{From: "b", For: swim.Mark("a", a.Stamp.Life), Claims: []member.Claim{a.Claim}})
	if !core.CutOff() || core.Told("a") {
		t.Errorf("isolated: %v, refutation queued: %v; want both", core.CutOff(), !core.Told("a"))
	}
}
