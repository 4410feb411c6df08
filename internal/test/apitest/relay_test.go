package apitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// listedThroughRelay is the documented time in which a node lists a member that only some relay can reach.
const listedThroughRelay = 10 * time.Second

// cutBetween cuts the links from some nodes to others.
func (c *cluster) cutBetween(from, to []int, oneWay bool) {
	for _, i := range from {
		for _, j := range to {
			c.Cut(nektontest.Link{From: fmt.Sprint("n", i), To: fmt.Sprint("n", j), OneWay: oneWay})
		}
	}
}

// restartAndMeet restarts a node on another port, and waits until it and each of the peers list each other, with their zones.
func (c *zonedCluster) restartAndMeet(i int, peers []int) {
	c.Helper()
	before, _ := c.nodes[i].Member(c.nodes[i].Name())
	_ = c.nodes[i].Close()
	c.nodes[i] = c.start(func(config *nekton.Config) {
		config.Name, config.Listen = before.Name, fmt.Sprint(":", before.Addr.Port()+1)
		c.placeIn(before.Zone)(config)
	})
	c.nodes = c.nodes[:len(c.nodes)-1]
	lists := func(at, of *nekton.Node) bool {
		m, _ := at.Member(of.Name())
		self, _ := of.Member(of.Name())
		return m.Instance == self.Instance && m.Zone == self.Zone
	}
	c.until(listedThroughRelay, "all that share a relay list each other", func() bool {
		return !slices.ContainsFunc(peers, func(j int) bool { return !lists(c.nodes[i], c.nodes[j]) || !lists(c.nodes[j], c.nodes[i]) })
	})
}

func span(from, to int) (indexes []int) {
	for i := from; i < to; i++ {
		indexes = append(indexes, i)
	}
	return indexes
}

// n2 has no link to n7, and has settled on one of six relays. Then three of those reach only n2 and each other.
func TestAMemberThatFewRelaysReachIsListed(t *testing.T) {
	inZones(t, "abcabcab", func(c *zonedCluster) {
		c.cutBetween([]int{2}, []int{7}, false)
		time.Sleep(8 * time.Second)
		c.cutBetween([]int{1, 4, 6}, []int{0, 3, 5, 7}, false)
		c.restartAndMeet(7, []int{0, 2, 3, 5})
	})
}

// Only n0 reaches both zones. The member that restarts has a crowd of candidates that do not respond.
func TestAMemberIsListedAcrossAOneWayCutOfAZone(t *testing.T) {
	testkit.SkipIfShort(t)
	const large = 20
	inZones(t, "cbb"+strings.Repeat("a", large), func(c *zonedCluster) {
		c.cutBetween(span(3, 3+large), []int{1, 2}, true)
		c.restartAndMeet(1, span(0, 3+large))
	})
}

// n7 has no TCP and a single peer, so no push-pull makes up for a join that gossip has not brought.
func TestAMemberWithOneRelayAndNoTCPListsARestartedOne(t *testing.T) {
	inZones(t, "abcabcab", func(c *zonedCluster) {
		c.Cut(nektontest.Link{To: "n7", Only: nektontest.TCP})
		c.cutBetween([]int{7}, span(0, 6), false)
		for i := 1; i < 6; i++ {
			time.Sleep(10 * time.Second)
			c.restartAndMeet(i, []int{6, 7})
		}
	})
}
