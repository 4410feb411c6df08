//go:build examples

package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

var (
	firstSeed = flag.Uint64("from", 0, "the seed of the first random history")
	seedCount = flag.Uint64("seeds", 9, "the number of random histories")
)

// The other random tests reach the four packages through internal/node. This one shows that their documented duties suffice without it.
// A seed determines the faults, but not the members' own random choices, so repeat one that has failed:
//
//	go test -tags examples ./examples/parts -run History -from SEED -seeds 1 -count 100
func TestAnyHistoryEndsInAgreementAndIdleTraffic(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		size := []int{2, 3, 5, 8, 16}[seed%5]
		rules := []swim.Rules{swim.Nekton, swim.PlainSWIM, swim.Lifeguard}[seed%3]
		t.Run(fmt.Sprintf("seed %d, %d members, %v", seed, size, rules), func(t *testing.T) {
			withCluster(t, size, rules, func(c *cluster) {
				h := history{cluster: c, rng: rand.New(rand.NewPCG(seed, 0)), slots: slices.Clone(c.all), heal: func() {}}
				for range 25 {
					h.step()
				}
				h.heal()
				if first := h.slots[0]; first.hasExited() {
					c.start(string(first.self), 0, 0)
				}
				c.expectAgreement(3 * time.Minute)

				time.Sleep(tombstoneTTL + time.Minute)
				c.expectIdle()
				c.expectAgreement(0)
			})
		})
	}
}

// A history applies random faults and writes to a cluster.
type history struct {
	*cluster
	rng   *rand.Rand
	slots []*process // the latest successor of each of the first processes
	heal  func()     // It ends the network's current fault.
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func (h *history) step() {
	slot := h.rng.IntN(len(h.slots))
	p := h.slots[slot]
	key := oneOf[types.StoreKey](h.rng, "key", "other")
	wait := oneOf(h.rng, time.Second/100, time.Second, 5*time.Second, 20*time.Second)
	action := oneOf(h.rng,
		"restart", "move", "replace", "duplicate", "crash", "leave", "pause", "set", "delete", "partition", "firewall", "loss", "heal")
	h.t.Log(action, p.self, wait)

	switch action {
	case "restart", "move", "replace", "duplicate":
		h.slots[slot] = h.startSuccessor(p, action)
		if h.rng.IntN(2) == 0 {
			h.slots[slot].publish(key, action)
		}
	case "crash":
		p.crash()
	case "leave":
		p.leave()
	case "pause":
		p.do(p.ctx, func() { time.Sleep(wait) })
	case "set":
		p.publish(key, strings.Repeat("x", oneOf(h.rng, 0, 10, 1000, 50_000)))
	case "delete":
		p.do(p.ctx, func() {
			p.values.Delete(time.Now(), key)
			p.noteChange(p.self)
		})
	case "partition":
		h.heal()
		hosts := h.rng.Perm(len(h.all))
		h.heal = h.cutOff(hosts[:1+h.rng.IntN(len(hosts))]...)
	case "firewall":
		h.heal()
		h.heal = h.firewall(p.host)
	case "loss":
		h.heal()
		h.heal = h.network.Break(network.Fault{Lose: 0.3, Repeat: 0.1, Delay: time.Second / 3})
	case "heal":
		h.heal()
	}
	time.Sleep(wait)
}

// startSuccessor starts a process in place of p, or a duplicate beside it. The seed's successor stays on its host.
func (h *history) startSuccessor(p *process, action string) *process {
	unused := len(h.all)
	host := unused
	if action == "restart" || p.host == 0 {
		host = p.host
	}
	name := string(p.self)
	if action == "replace" {
		name = nameOf(unused)
	}
	if action != "duplicate" || host == p.host {
		p.crash()
	}
	return h.start(name, host, oneOf(h.rng, 0, 0, time.Hour))
}

// expectIdle checks that the members only probe each other, and hold nothing of departed ones.
func (c *cluster) expectIdle() {
	c.t.Helper()
	const maxPackets = 130 // A member sends about 60 pings and 60 acks in a minute.
	size := len(c.running())
	if packets, dials := c.trafficIn(time.Minute); packets > maxPackets*size || dials > 0 {
		c.t.Errorf("%d idle members send %d packets and dial %d times in a minute", size, packets, dials)
	}
	for _, p := range c.running() {
		p.do(p.ctx, func() {
			if entries, held := p.core.View().Len(), len(p.values.IDs()); entries > size || held > size {
				c.t.Errorf("%s has %d entries and %d maps for %d members", p.self, entries, held, size)
			}
		})
	}
}
