package probe

import (
	"fmt"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// probeThroughRelay probes n1, lets a relay answer, and waits until a time has passed in all. It returns the probe's first ping.
func (r *rig) probeThroughRelay(takes time.Duration) Send {
	r.reset()
	r.ask("n1", Scheduled)
	for len(r.sent(PingReq, "n1")) == 0 {
		r.run(10 * ms)
	}
	r.ack(r.sent(PingReq, "n1")[0])
	r.run(r.since + takes - r.now)
	return r.sent(Ping, "n1")[0]
}

func TestAMemberIsRelayedAfterFourProbesAndHalfAMinute(t *testing.T) {
	for interval, want := range map[time.Duration]int{2 * time.Second: 16, 10 * time.Second: 4, time.Hour: 4} {
		r := newRig(t, 3)
		probes := 0
		for ; len(r.Relayed()) == 0 && probes < 100; probes++ {
			r.probeThroughRelay(interval)
		}
		testkit.Expect(t, fmt.Sprint("probes at intervals of ", interval), probes, want)
	}
}

func TestAnyDirectAckEndsTheStreakOfARelayedMember(t *testing.T) {
	for name, respond := range map[string]func(r *rig, ping Send){
		"a late ack":          func(r *rig, ping Send) { r.ack(ping) },
		"a late ack over TCP": func(r *rig, ping Send) { r.Acked(r.now, ping.Msg.Seq) },
		"the next probe over TCP": func(r *rig, _ Send) {
			r.reset()
			r.ask("n1", Scheduled)
			r.Acked(r.now, r.sends[0].Msg.Seq)
		},
		"the member is gone": func(r *rig, _ Send) { r.Forget("n1") },
	} {
		r := newRig(t, 3)
		var ping Send
		for range minRelayedProbes {
			ping = r.probeThroughRelay(relayedSpacing)
		}
		testkit.Expect(t, "before "+name, fmt.Sprint(r.Relayed()), "[n1]")
		respond(r, ping)
		r.probeThroughRelay(relayedSpacing)
		testkit.Expect(t, "after "+name, fmt.Sprint(r.Relayed()), "[]")
	}
}
