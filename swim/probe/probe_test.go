package probe

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

func newProber(relays int) *Prober {
	return New(Config{ProbeInterval: time.Second, ProbeTimeout: 500 * time.Millisecond, IndirectProbes: relays}, rand.New(rand.NewPCG(1, 2)))
}

// views returns the views of n members that all list each other.
func views(n int) (all []member.View) {
	claims := make([]member.Claim, n)
	for i := range claims {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
		claims[i] = member.Claim{Name: fmt.Sprint("n", i), Addr: addr, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}}
	}
	for i := range n {
		t := member.New(member.Config{MaxMembers: n}, claims[i])
		for _, c := range claims {
			t.Apply(0, c, member.Own)
		}
		all = append(all, t.View())
	}
	return all
}

// On the shared schedule, each member is probed once per period, and by every other member within n - 1 periods.
func TestEveryMemberIsProbedOncePerPeriod(t *testing.T) {
	for _, n := range []int{2, 3, 8, 31} {
		pairs := map[[2]string]int{}
		all := views(n)
		for period := range int64(n - 1) {
			targets := map[string]bool{}
			for _, v := range all {
				m, at := targetOf(v, member.Never, period, time.Second)
				if at < time.Duration(period)*time.Second || at >= time.Duration(period+1)*time.Second {
					t.Errorf("the turn of period %d is at %v", period, at)
				}
				targets[m.Name] = true
				pairs[[2]string{v.Self().Name, m.Name}]++
			}
			if len(targets) != n {
				t.Errorf("%d members, period %d: %d are probed", n, period, len(targets))
			}
		}
		if len(pairs) != n*(n-1) {
			t.Errorf("%d members: %d pairs in %d periods, want %d", n, len(pairs), n-1, n*(n-1))
		}
	}
}

// Members that join together stop being newcomers together. No probe is skipped at that moment.
func TestNoScheduledProbeIsSkippedAfterAMassStart(t *testing.T) {
	for _, n := range []int{2, 3, 8} {
		pings := make([]int, 15) // in each period
		for _, view := range views(n) {
			p := newProber(0)
			for now := time.Duration(0); now < 15*time.Second; now += time.Millisecond {
				for _, s := range p.Tick(now, now, view).Sends {
					pings[now/time.Second]++
					p.Receive(now, s.To, Message{Kind: Ack, Seq: s.Msg.Seq}, view)
				}
			}
		}
		for period, got := range pings[1:] {
			if got != n {
				t.Errorf("%d members, period %d: %d pings", n, period+1, got)
			}
		}
	}
}

// All releases share the schedule, so it must not change. docs/internals/wire-v2.md specifies it.
func TestTheScheduleIsTheSameInAllReleases(t *testing.T) {
	var got []string
	for period := range int64(7) {
		m, at := targetOf(views(8)[0], member.Never, 1_800_000_000+period, time.Second)
		got = append(got, fmt.Sprint(m.Name, "+", at%time.Second))
	}
	const want = "[n7+140.193008ms n3+246.397092ms n4+654.706336ms n6+703.044686ms n2+757.336297ms n1+972.234789ms n5+74.11978ms]"
	if fmt.Sprint(got) != want {
		t.Errorf("got  %v\nwant %s", got, want)
	}
}

// A probe sends pings, then ping-reqs, and then fails (SWIM §3.1).
func TestAProbeIsDirectThenIndirectThenFails(t *testing.T) {
	view := views(8)[0]
	p := newProber(3)
	out := p.Ask(0, view.Get("n1"), Doubt)
	pings, relays := len(out.Sends), 0
	for now := p.nextProbe(); ; now = p.nextProbe() {
		out = p.Tick(now, now, view)
		for _, s := range out.Sends {
			if s.Msg.Kind == Ping && s.Msg.Name == "n1" {
				pings++
			}
			if s.Msg.Kind == PingReq && s.Msg.Name == "n1" {
				relays++
			}
		}
		for _, v := range out.Verdicts {
			if v.Member.Name != "n1" {
				continue
			}
			if v.Alive || pings != 3 || relays != 3 || now < 500*time.Millisecond || now > time.Second {
				t.Errorf("after %v, %d pings and %d relays: %+v", now, pings, relays, v)
			}
			return
		}
	}
}

func (p *Prober) nextProbe() time.Duration {
	next := member.Never
	for _, q := range p.probes {
		next = min(next, q.next)
	}
	return next
}

// An ack counts if it belongs to an outstanding ping, and only once.
func TestOnlyAnOutstandingPingCanBeAcked(t *testing.T) {
	view := views(4)[0]
	p := newProber(0)
	seq := p.Ask(0, view.Get("n1"), Doubt).Sends[0].Msg.Seq
	ack := func(seq uint32) bool { return p.Receive(0, Peer{}, Message{Kind: Ack, Seq: seq}, view).Answered }
	if ack(seq + 1) {
		t.Error("an ack with an unknown sequence number counts")
	}
	if !ack(seq) {
		t.Error("a valid ack does not count")
	}
	if ack(seq) {
		t.Error("a repeated ack counts again")
	}
}

// Lifeguard §IV-A: each row of the table in health.go, and the timeout that follows from the score.
func TestHealthScoreChanges(t *testing.T) {
	view := views(8)[0]
	p := New(Config{Rules: member.Lifeguard, ProbeTimeout: 500 * time.Millisecond, IndirectProbes: 3}, rand.New(rand.NewPCG(1, 2)))
	p.cfg.ProbeInterval = time.Second // after New, so that there are no probes in turn
	now := time.Duration(0)
	probe := func(responses ...Kind) {
		seq := p.Ask(now, view.Get("n1"), Doubt).Sends[0].Msg.Seq
		if got, want := p.Next()-now, time.Duration(p.Health()+1)*500*time.Millisecond; got != want {
			t.Errorf("at score %d the timeout is %v, want %v", p.Health(), got, want)
		}
		for len(p.probes) > 0 {
			now = p.Next()
			p.Tick(now, now, view)
			for _, kind := range responses {
				p.Receive(now, Peer{Name: "n2"}, Message{Kind: kind, Seq: seq}, view)
			}
		}
	}
	for _, step := range []struct {
		event string
		do    func()
		want  int
	}{
		{"a success at score 0", func() { probe(Ack) }, 0},
		{"a failure with all nacks", func() { probe(Nack, Nack, Nack) }, 0},
		{"a failure with one missing nack", func() { probe(Nack, Nack) }, 1},
		{"a refutation", p.Refuted, 2},
		{"a failure without nacks", func() { probe() }, 5},
		{"another one", func() { probe() }, 7},
		{"a success", func() { probe(Ack) }, 6},
	} {
		step.do()
		if p.Health() != step.want {
			t.Fatalf("after %s the score is %d, want %d", step.event, p.Health(), step.want)
		}
	}
}

// Addresses are reused. A new process at the address of a dead member must not ack in its name.
func TestAPingForAnotherNameIsNotAcked(t *testing.T) {
	view := views(3)[0]
	p := newProber(0)
	for name, answers := range map[string]int{"n0": 1, "": 1, "n7": 0} {
		if out := p.Receive(0, Peer{Name: "n1"}, Message{Kind: Ping, Name: name}, view); len(out.Sends) != answers {
			t.Errorf("a ping for %q gets %d acks", name, len(out.Sends))
		}
	}
}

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
		p := New(Config{ProbeTimeout: 500 * time.Millisecond}, rand.New(rand.NewPCG(1, 2)))
		ping := p.Receive(0, Peer{Name: "n1"}, Message{Kind: PingReq, Name: "n2", Addr: view.Get("n2").Addr, Wait: time.Minute},
			view).Sends[0].Msg
		for now := time.Duration(0); now < after; now += 100 * time.Millisecond {
			p.Tick(now, now, view)
		}
		if out := p.Receive(after, Peer{Name: "n2"}, Message{Kind: Ack, Seq: ping.Seq}, view); len(out.Sends) == 1 != passes {
			t.Errorf("an ack after %v is forwarded: %v", after, !passes)
		}
	}
}

// A returning member is probed for two reasons at once. Its ack counts for the alive update, not for the dead entry.
func TestAnAdmissionProbeIsNotMergedWithARecheck(t *testing.T) {
	view := views(2)[0]
	p := newProber(0)
	dead, back := view.Get("n1"), view.Get("n1")
	dead.State = member.Dead
	back.Stamp.Incarnation++
	p.startProbe(0, back.Claim, Meet)
	seq := p.out.Sends[0].Msg.Seq
	p.Ask(0, dead, Doubt)
	out := p.Receive(0, Peer{}, Message{Kind: Ack, Seq: seq}, view)
	if len(out.Verdicts) != 1 || !out.Verdicts[0].Alive || out.Verdicts[0].Member.State != member.Alive {
		t.Errorf("the ack to an admission probe yields %+v", out.Verdicts)
	}
}

// An observer of all earlier pings cannot guess the next sequence number, and so cannot keep a dead member alive.
func TestSequenceNumbersAreUnpredictable(t *testing.T) {
	p := New(Config{ProbeTimeout: time.Second}, rand.New(rand.NewPCG(1, 2)))
	near, last := 0, uint32(0)
	for i := range 1000 {
		next := p.Ask(0, member.Member{Claim: member.Claim{Name: fmt.Sprint(i)}}, Doubt).Sends[0].Msg.Seq
		if next-last < 1<<20 || last-next < 1<<20 {
			near++
		}
		last = next
	}
	if near > 10 {
		t.Errorf("%d of 1000 numbers are near the one before", near)
	}
}

// In a mass start, all nodes know the same few members, and would overload them as relays.
func TestAMassStartUsesNoIndirectProbes(t *testing.T) {
	view, p := views(4)[0], newProber(3)
	for i := range 2 * crowdAbove {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}), 7946)
		p.Ask(0, member.Member{Claim: member.Claim{Name: fmt.Sprint("new", i), Addr: addr, State: member.Alive}}, Meet)
	}
	requests := map[bool]int{} // by whether there is a crowd
	for now := time.Duration(0); p.Meeting(); now += 10 * time.Millisecond {
		p.Meet(now, view)
		for _, s := range slices.Clone(p.Tick(now, now, view).Sends) {
			if s.Msg.Kind == PingReq {
				requests[p.IsCrowded()]++
			} else if view.Get(s.To.Name).State == member.Alive {
				p.Receive(now, s.To, Message{Kind: Ack, Seq: s.Msg.Seq}, view)
			}
		}
	}
	if requests[true] > 0 || requests[false] == 0 {
		t.Errorf("%d ping-reqs during the crowd, and %d after it", requests[true], requests[false])
	}
}
