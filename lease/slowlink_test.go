//go:build go1.25

package lease_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

const linkTTL = 5 * time.Second

// A linkTest has a node that holds leases, and the voters a, b and c. The node d is no voter.
type linkTest struct {
	holder string
	leases int
	spread time.Duration // the time within which the leases are acquired; without one, their renewals share a few large batches
}

// A heldLeases is the cluster of a linkTest once the holder has its leases.
type heldLeases struct {
	*nektontest.Cluster[*nekton.Node]
	t     *testing.T
	node  *nekton.Node
	usual uint64 // the bytes that the holder sent per TTL before any fault
}

// run calls fault, and checks that the holder has lost no lease.
func (test linkTest) run(t *testing.T, fault func(c heldLeases)) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		c := heldLeases{t: t}
		c.Cluster = nektontest.NewCluster(t, func(config nekton.Config) (*nekton.Node, error) {
			config.Voters = []string{"a", "b", "c"}
			node, err := nekton.Start(config)
			if err == nil {
				lease.New(node)
			}
			return node, err
		}, "a", "b", "c", "d")
		c.Delay(nektontest.Link{}, 10*time.Millisecond, 11*time.Millisecond)
		time.Sleep(lease.MaxTerm + 2*time.Second)

		c.node = c.Running()[test.holder]
		var calls sync.WaitGroup
		defer calls.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i := range test.leases {
			calls.Go(func() {
				_ = lease.New(c.node).Hold(ctx, fmt.Sprint("partition-", i), linkTTL, func(ctx context.Context, _ int64) error {
					<-ctx.Done()
					return nil
				})
			})
			time.Sleep(test.spread / time.Duration(test.leases))
		}
		time.Sleep(linkTTL)
		c.usual = c.sentIn(1)
		fault(c)
		if held := c.node.Stats().LeasesHeld; held != test.leases {
			t.Errorf("the node holds %d of %d leases", held, test.leases)
		}
	})
}

// sentIn waits for some TTLs, and returns the bytes that the holder has sent per TTL.
func (c heldLeases) sentIn(terms int) uint64 {
	before := c.node.Stats().TCPBytesSent
	time.Sleep(time.Duration(terms) * linkTTL)
	return (c.node.Stats().TCPBytesSent - before) / uint64(terms)
}

// expectBatches waits for some TTLs, and checks the holder's bytes. Single renewals would take more than twice the usual.
func (c heldLeases) expectBatches(terms int) {
	c.t.Helper()
	if sent := c.sentIn(terms); 2*sent > 3*c.usual {
		c.t.Errorf("the holder sends %d bytes per TTL, and sent %d before the fault", sent, c.usual)
	}
}

// throttle limits the bandwidth of a node to that of which the holder's renewals take the given percentage.
func (c heldLeases) throttle(name string, percent int) {
	perSecond := int(c.usual) / int(linkTTL/time.Second)
	c.Break(nektontest.Link{To: name}, network.Fault{Rate: 100 * perSecond / percent})
}

func TestASlowLinkCostsNoLease(t *testing.T) {
	for _, test := range []linkTest{{"d", 100, 4 * time.Second}, {"d", 100, 0}, {"a", 30, 4 * time.Second}} {
		t.Run(fmt.Sprintf("%s, %d leases within %v", test.holder, test.leases, test.spread), func(t *testing.T) {
			test.run(t, func(c heldLeases) {
				c.throttle(test.holder, 50)
				c.expectBatches(6)
				heal := c.Cut(nektontest.Link{To: test.holder})
				time.Sleep(time.Second)
				heal()
				c.expectBatches(3)
			})
		})
	}
}

func TestOneSlowVoterKeepsItsBatches(t *testing.T) {
	linkTest{"d", 100, 4 * time.Second}.run(t, func(c heldLeases) {
		c.throttle("b", 3*150) // a third of the renewals goes to each voter
		c.expectBatches(4)
	})
}

func TestALossyLinkKeepsItsBatches(t *testing.T) {
	linkTest{"d", 100, 4 * time.Second}.run(t, func(c heldLeases) {
		c.Drop(nektontest.Link{To: "d"}, 0.1)
		c.expectBatches(4)
	})
}

func TestBatchesResumeAfterAnMTUBlackHoleOnASlowLink(t *testing.T) {
	linkTest{"a", 30, 0}.run(t, func(c heldLeases) {
		c.throttle("a", 15)
		time.Sleep(2 * linkTTL)
		heal := c.LimitMTU(nektontest.Link{To: "a"}, 576)
		time.Sleep(2 * linkTTL)
		heal()
		time.Sleep(linkTTL)
		c.expectBatches(1)
	})
}

func TestAnMTUBlackHoleCostsNoLeaseAfterTheRoundTripHasGrown(t *testing.T) {
	for range 6 { // With an outdated round trip, the outcome depends on the phase of the renewals.
		linkTest{"d", 30, 0}.run(t, func(c heldLeases) {
			c.Delay(nektontest.Link{To: "d"}, linkTTL/30, linkTTL/30)
			time.Sleep(time.Minute)
			c.LimitMTU(nektontest.Link{To: "d"}, 576)
			time.Sleep(2 * linkTTL)
		})
	}
}

func TestAVoterBehindAnMTUBlackHoleStandsInForOneThatCrashes(t *testing.T) {
	linkTest{"d", 30, 0}.run(t, func(c heldLeases) {
		c.LimitMTU(nektontest.Link{To: "b"}, 576)
		time.Sleep(linkTTL / 3)
		c.Crash("c")
		time.Sleep(2 * linkTTL)
	})
}
