package distance

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

var (
	rows = flag.Int("rows", 12, "the number of random rows in the sweep")
	seed = flag.Uint64("seed", 1, "the seed that draws them")
)

// A row is a cluster whose last member is distant, with one fault. A broken link is that between this member and node 1.
type row struct {
	layout    string
	size      int
	roundTrip time.Duration
	fault     string
	history   string
}

func TestADistantMemberSurvivesABrokenLink(t *testing.T) {
	sweep := []row{
		{"remote", 4, 400 * ms, "inbound", "later"},
		{"remote", 4, 600 * ms, "cut", "always"},
		{"remote", 3, 350 * ms, "cut", "far restart"},
		{"remote", 4, 480 * ms, "cut", "delay rises"},
		{"all", 4, 600 * ms, "outbound", "delay rises"},
		{"remote", 4, 250 * ms, "all UDP", "always"},
	}
	rng := rand.New(rand.NewPCG(*seed, 0))
	for range *rows {
		sweep = append(sweep, drawRow(rng))
	}
	for _, r := range sweep {
		t.Run(fmt.Sprintf("%s,%d,%v,%s,%s", r.layout, r.size, r.roundTrip, r.fault, r.history), func(t *testing.T) { playInEachAPI(t, r.play) })
	}
}

func drawRow(rng *rand.Rand) row {
	oneOf := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	r := row{
		layout:  oneOf("remote", "witness", "regions", "all"),
		size:    3 + rng.IntN(1+rng.IntN(10)),
		fault:   oneOf("none", "cut", "inbound", "outbound", "UDP", "TCP", "all UDP", "loss"),
		history: oneOf("always", "later", "far restart", "near restart", "delay rises"),
	}
	longest := 600
	if r.fault == "all UDP" {
		longest = 490 // The two round trips of a ping over TCP have to fit a period, as docs/reference/limits.md says.
	}
	r.roundTrip = time.Duration(1+rng.IntN(longest)) * ms
	return r
}

func (r row) play(c *cluster) {
	if r.history != "delay rises" {
		r.addDistance(c)
	}
	if r.history == "always" {
		r.addFault(c)
		c.startAll(r.size)
	} else {
		c.startAll(r.size)
		r.addFault(c)
	}
	c.expectAllListed(20 * c.period)

	restart := func(i int) {
		c.nodes[i].stop()
		time.Sleep(30 * c.period)
		c.nodes[i] = c.start(i)
		time.Sleep(time.Minute) // A node that misses the join learns of it by push-pull.
	}
	switch r.history {
	case "far restart":
		restart(r.size - 1)
	case "near restart":
		restart(1)
	case "delay rises":
		r.addDistance(c)
	}
	c.expectAllListed(100 * c.period)
}

func (r row) addDistance(c *cluster) {
	far := r.size - 1
	separate := func(roundTrip time.Duration, between func(a, b int) bool) {
		c.inject(network.Fault{Latency: roundTrip * 48 / 100, Delay: roundTrip / 50}, between)
	}
	separate(r.roundTrip, func(a, b int) bool { return a == far || b == far })
	switch r.layout {
	case "witness":
		separate(r.roundTrip/5, func(a, b int) bool { return max(a, b) < far && a%2 != b%2 })
	case "regions":
		separate(r.roundTrip/2, func(a, b int) bool { return max(a, b) < far && a%3 != b%3 })
	case "all":
		separate(r.roundTrip, func(a, b int) bool { return max(a, b) < far })
	}
}

func (r row) addFault(c *cluster) {
	far := r.size - 1
	inbound := func(from, to int) bool { return from == 1 && to == far }
	outbound := func(from, to int) bool { return inbound(to, from) }
	link := func(a, b int) bool { return inbound(a, b) || outbound(a, b) }
	allLinks := func(a, b int) bool { return a == far || b == far }
	switch r.fault {
	case "cut":
		c.inject(network.Fault{Lose: 1}, link)
	case "inbound":
		c.inject(network.Fault{Lose: 1}, inbound)
	case "outbound":
		c.inject(network.Fault{Lose: 1}, outbound)
	case "UDP":
		c.inject(network.Fault{Lose: 1, Only: network.Packets}, link)
	case "TCP":
		c.inject(network.Fault{Lose: 1, Only: network.Streams}, link)
	case "all UDP":
		c.inject(network.Fault{Lose: 1, Only: network.Packets}, allLinks)
	case "loss":
		c.inject(network.Fault{Lose: 0.1, Only: network.Packets}, allLinks)
	}
}

// The uplink loses nothing. Its delay is less than the suspicion timeout, but two such delays and a probe are not.
func TestAMemberWhoseUplinkQueuesStaysListed(t *testing.T) {
	playInEachAPI(t, func(c *cluster) {
		c.startAll(12)
		for range 3 {
			heal := c.inject(network.Fault{Latency: 2 * time.Second}, func(from, _ int) bool { return from == 5 })
			c.expectAllListed(20 * time.Second)
			heal()
			c.expectAllListed(20 * time.Second)
		}
	})
}
