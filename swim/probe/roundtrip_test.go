package probe

import (
	"testing"
	"time"
)

// repeats runs eight members for a minute, and counts the retries in the second half. answer gives the delay of an ack; zero: lost.
func repeats(answer func(to string, first bool) time.Duration) (p *Prober, count int) {
	view, acks := views(8)[0], map[time.Duration][]Send{}
	p = newProber(0)
	last := map[string]time.Duration{}
	for now := 10 * time.Second; now < 70*time.Second; now += time.Millisecond {
		for _, s := range acks[now] {
			p.Receive(now, s.To, Message{Kind: Ack, Seq: s.Msg.Seq}, view)
		}
		for _, s := range p.Tick(now, now, view).Sends {
			first := now-last[s.To.Name] > time.Second
			if last[s.To.Name] = now; !first && now > 40*time.Second {
				count++
			}
			at := now + answer(s.To.Name, first)
			acks[at] = append(acks[at], s)
		}
	}
	return p, count
}

func TestADistantMemberIsMeasuredThoughItsFirstAcksAreOverdue(t *testing.T) {
	const far = 250 * time.Millisecond
	p, count := repeats(func(to string, _ bool) time.Duration {
		if to == "n3" {
			return far
		}
		return time.Millisecond
	})
	if got := p.RoundTrip("n3"); got != far || count > 0 {
		t.Errorf("its round trip is %v, and %d pings were repeated; want %v and none", got, count, far)
	}
}

func TestALostPingIsNotTakenForALateOne(t *testing.T) {
	p, count := repeats(func(_ string, first bool) time.Duration {
		if first {
			return 0
		}
		return time.Millisecond
	})
	if got := p.RoundTrip("n3"); got > time.Millisecond || count == 0 {
		t.Errorf("a round trip of 1 ms is measured as %v, after %d retries", got, count)
	}
}
