package probe

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// probeThroughRelay runs n0 for a minute, and then cuts its link to n1. The only relay, n2, is a round trip away from both. The result is
// how long the first probe of n1 takes to fail, or zero if none fails.
func probeThroughRelay(roundTrip time.Duration, targetLives bool) time.Duration {
	cfg := Config{ProbeInterval: 2 * time.Second, ProbeTimeout: 200 * time.Millisecond, IndirectProbes: 3}
	all := views(3)
	var probers []*Prober
	index := map[string]int{}
	for i, view := range all {
		probers = append(probers, New(cfg, rand.New(rand.NewPCG(1, uint64(i)))))
		index[view.Self().Name] = i
	}
	type packet struct {
		from, to int
		msg      Message
	}
	arrivals := map[time.Duration][]packet{}
	send := func(now time.Duration, from int, sends []Send) {
		for _, s := range sends {
			to := index[s.To.Name]
			isDistant := from == 2 || to == 2
			isCut := now > time.Minute && (from == 1 || to == 1) && !(isDistant && targetLives)
			at := now + time.Millisecond
			if isDistant {
				at = now + roundTrip/2
			}
			if !isCut {
				arrivals[at] = append(arrivals[at], packet{from, to, s.Msg})
			}
		}
	}
	for now := 40 * time.Second; now < 80*time.Second; now += time.Millisecond {
		for _, p := range arrivals[now] {
			sender := all[p.from].Self()
			send(now, p.to, probers[p.to].Receive(now, Peer{sender.Name, sender.Addr}, p.msg, all[p.to]).Sends)
		}
		for i, p := range probers {
			out := p.Tick(now, now, all[i])
			send(now, i, out.Sends)
			failed := slices.IndexFunc(out.Verdicts, func(v Verdict) bool { return !v.Alive && v.Member.Name == "n1" })
			if i == 0 && failed >= 0 {
				return now - out.Verdicts[failed].Start
			}
		}
	}
	return 0
}

func TestADistantRelayIsAwaited(t *testing.T) {
	for _, roundTrip := range []time.Duration{2, 160, 240, 500} {
		if took := probeThroughRelay(roundTrip*time.Millisecond, true); took != 0 {
			t.Errorf("with a relay %d ms away, the probe of a live member fails after %v", roundTrip, took)
		}
	}
}

func TestANearRelayDelaysNoFailure(t *testing.T) {
	if took := probeThroughRelay(2*time.Millisecond, false); took != 200*time.Millisecond {
		t.Errorf("the probe fails after %v, want ProbeTimeout", took)
	}
}

func TestNoRelayIsAwaitedForLongerThanAPeriod(t *testing.T) {
	view := views(3)[0]
	p := newProber(1)
	p.timing.overdue[member.Hash("n2")] = time.Hour
	q := p.open(0, view.Get("n1").Claim, Turn)
	p.probeIndirectly(0, q, view)
	if q.next != p.cfg.ProbeInterval {
		t.Errorf("the prober waits for %v", q.next)
	}
}
