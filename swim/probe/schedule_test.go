package probe

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

// On the shared schedule, each member is probed once per period, and by every other member within n - 1 periods.
func TestEveryMemberIsProbedOncePerPeriod(t *testing.T) {
	for _, n := range []int{2, 3, 8, 31} {
		t.Run(fmt.Sprint("n=", n), func(t *testing.T) {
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
		})
	}
}

// Members that join together stop being newcomers together. No probe is skipped at that moment.
func TestNoScheduledProbeIsSkippedAfterAMassStart(t *testing.T) {
	for _, n := range []int{2, 3, 8} {
		t.Run(fmt.Sprint("n=", n), func(t *testing.T) {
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
		})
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

// A newcomer may not list a member that has just failed, and would skip it.
func TestNewcomersAreProbedInAdditionToTheEstablishedMembers(t *testing.T) {
	list := listOf(4)
	want := scheduledTargets(newProber(0), list.View(), time.Minute, 4)
	list.Apply(time.Minute, numbered(9), member.Own)
	targets := scheduledTargets(newProber(0), list.View(), time.Minute, 4)
	testkit.Expect(t, "probes in four periods", len(targets), 5)
	established := slices.DeleteFunc(targets, func(name string) bool { return name == "n9" })
	testkit.Expect(t, "the established targets", fmt.Sprint(established), fmt.Sprint(want))
}

// The wall clock may be stepped back a little between the plan and the probe.
func TestNoPeriodIsProbedTwice(t *testing.T) {
	p := newProber(0)
	view := listOf(2).View()
	p.Tick(time.Minute, time.Minute, view)
	now := p.Next()
	ping := p.Tick(now, now-ms, view).Sends[0]
	p.Receive(now, ping.To, Message{Kind: Ack, Seq: ping.Msg.Seq}, view)
	testkit.Expect(t, "the time until the next probe", p.Next()-now, time.Second+ms)
}
