package perftest

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/transport/network"
)

func p99(sorted []time.Duration) time.Duration { return sorted[len(sorted)*99/100] }

// startRewriting returns a cluster in which all nodes have been rewriting their values on a LAN.
func startRewriting(t *testing.T, nodes, size, seed int) (r *rewriting, all []int) {
	r, all = newRewriting(start(t, nodes, setting{seed: seed}), size), numbers(0, nodes)
	r.run(5 * time.Second)
	r.play(2*rewritePeriod, all)
	r.takeDelays(nil)
	return r, all
}

func touchesFirst(from, to *network.Host) bool { return from.Name == "n0" || to.Name == "n0" }

// The load is one copy of each change for each node. The bounds are multiples of the time that a link takes for all values.
func TestDelayRisesSmoothlyAsLinksNarrow(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	const nodes = 12
	sizes, shares := []int{1300, 3600, 8000}, []float64{0.5, 2}
	if long() {
		sizes, shares = []int{1300, 1400, 2000, 3600, 4400, 8000}, []float64{0.5, 0.75, 1, 1.5, 2, 4}
	}
	for _, size := range sizes {
		for _, share := range shares {
			r, all := startRewriting(t, nodes, size, 0)
			load := float64((nodes-1)*size) / rewritePeriod.Seconds()
			transfer := time.Duration(float64(rewritePeriod) / share)
			r.sim.Break(network.Fault{Rate: int(share * load)})
			r.play(40*time.Second, all)
			recovery := r.until(20*transfer, "all have all values", r.fresh)
			delay := median(r.takeDelays(all))
			t.Logf("%d bytes, %v times the load: a delay of %.1f s; all are fresh after %.1f s", size, share, delay.Seconds(), recovery.Seconds())
			if delay > 8*transfer {
				t.Errorf("the bound is %v", 8*transfer)
			}

			r.heal()
			r.run(10 * time.Second)
			r.play(2*rewritePeriod, all)
			if delay := p99(r.takeDelays(all)); delay > 100*time.Millisecond {
				t.Errorf("back on a LAN, the delay is %v", delay)
			}
		}
	}
}

// The link of the first node carries about three quarters of the smaller values, and a third of the larger ones.
func TestANodeOnASlowLinkOnlyLags(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for size, bound := range map[int]time.Duration{3600: 15 * time.Second, 8000: 25 * time.Second} {
		for seed := range seeds(1, 10) {
			r, all := startRewriting(t, 12, size, seed)
			r.sim.Break(network.Fault{Rate: narrow / 2, Between: touchesFirst})
			r.play(40*time.Second, all)
			r.until(time.Minute, "all have all values", r.fresh)
			if delays := r.takeDelays(all); median(delays) > 300*time.Millisecond || p99(delays) > bound {
				t.Errorf("%d bytes, seed %d: the median delay is %v, and the p99 %v", size, seed, median(delays), p99(delays))
			}
		}
	}
}

func TestAStalledPeerHoldsUpNoOtherChanges(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for name, stall := range map[string]func(r *rewriting, seed int){
		"it freezes while its value is fetched": func(r *rewriting, seed int) {
			r.change(0)
			r.run(3*time.Millisecond + time.Duration(seed)*time.Millisecond/2)
			r.pause(10*time.Second, 0)
		},
		"it answers, but its values vanish": func(r *rewriting, _ int) {
			r.sim.Break(network.Fault{Lose: 1, Above: 1250, Between: touchesFirst})
			r.change(0)
		},
	} {
		for _, size := range []int{2000, 8000} {
			for seed := range seeds(2, 10) {
				r, all := startRewriting(t, 8, size, seed)
				stall(r, seed)
				r.play(10*time.Second, all[1:])
				if delay := slowest(r.takeDelays(all[1:])); delay > 3500*time.Millisecond {
					t.Errorf("%s, %d bytes, seed %d: another change takes %v", name, size, seed, delay)
				}
			}
		}
	}
}

// The first two nodes accept TCP only from each other.
func TestTwoMembersBehindOneFirewallCanPublish(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	isInside := func(h *network.Host) bool { return h.Name == "n0" || h.Name == "n1" }
	enters := func(from, to *network.Host) bool { return !isInside(from) && isInside(to) }
	for _, size := range []int{3000, 8000, 30_000} {
		for seed := range seeds(1, 10) {
			r, all := startRewriting(t, 6, size, seed)
			r.sim.Break(network.Fault{Lose: 1, Only: network.Streams, Stateful: true, Between: enters})
			r.play(time.Minute, all[:2])
			if delay := slowest(r.takeDelays(all)); delay > 20*time.Second {
				t.Errorf("%d bytes, seed %d: a change takes %v", size, seed, delay)
			}
		}
	}
}
