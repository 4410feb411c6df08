package histories

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A fleet runs agents of real serf through a fixed history. They join through host 1.
type fleet struct {
	*testing.T
	*transport.Network
}

func playSerf(t *testing.T, history func(fleet)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // memberlist's goroutines outlast Shutdown
		f := fleet{t, transport.NewNetwork()}
		f.Break(network.Fault{Latency: time.Millisecond / 4, Delay: time.Millisecond})
		history(f)
	})
}

func ipOf(host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(host)}) }

func (f fleet) start(host int, change func(*serf.Config)) *serf.Serf {
	socket, err := f.Listen(ipOf(host).String() + ":7946")
	if err != nil {
		f.Fatal(err)
	}
	c := serf.DefaultConfig()
	c.NodeName, c.LogOutput = fmt.Sprint("n", host), io.Discard
	if change != nil {
		change(c)
	}
	c.MemberlistConfig.LogOutput, c.MemberlistConfig.EnableCompression = c.LogOutput, false
	c.MemberlistConfig.Transport = wire.New[memberlist.Packet](socket)
	agent, err := serf.Create(c)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { shutDown(agent) })
	if _, err := agent.Join([]string{ipOf(1).String() + ":7946"}, true); err != nil {
		f.Errorf("%s: %v", c.NodeName, err)
	}
	time.Sleep(rand.N(time.Second)) // so that the agents' timers do not fire together
	return agent
}

func (f fleet) leave(agent *serf.Serf) {
	if err := agent.Leave(); err != nil {
		f.Error(err)
	}
	shutDown(agent)
}

// shutDown stops memberlist first. serf would hold a mutex meanwhile, and virtual time stands still while a delegate waits for that.
func shutDown(agent *serf.Serf) {
	_ = agent.Memberlist().Shutdown()
	_ = agent.Shutdown()
}

// uniqueIDs refuses a list in which two members that have not left share an ID, as Consul does.
type uniqueIDs struct{}

func (uniqueIDs) NotifyMerge(members []*serf.Member) error {
	owners := map[string]string{}
	for _, m := range members {
		if m.Status == serf.StatusLeft {
			continue
		}
		if other := owners[m.Tags["id"]]; other != "" {
			return fmt.Errorf("%s and %s have one ID", other, m.Name)
		}
		owners[m.Tags["id"]] = m.Name
	}
	return nil
}

func TestSerfAdmitsARestartedAgentAfterAnotherWasRenamed(t *testing.T) {
	playSerf(t, func(f fleet) {
		start := func(host int, name string) *serf.Serf {
			return f.start(host, func(c *serf.Config) {
				c.NodeName, c.Tags, c.Merge = name, map[string]string{"id": fmt.Sprint(host)}, uniqueIDs{}
			})
		}
		start(1, "seed")
		unrelated := start(2, "unrelated")
		shutDown(start(3, "before"))
		time.Sleep(settleTime)
		start(3, "after")
		time.Sleep(10 * time.Minute)
		f.leave(unrelated)
		start(2, "unrelated")
	})
}

// Nomad uses the WAN settings, and exits with status 1 if its leave takes more than 5 s.
func TestSerfLeavesInTimeBesideAnUnreachableServer(t *testing.T) {
	playSerf(t, func(f fleet) {
		var last *serf.Serf
		for host := 1; host <= 4; host++ {
			last = f.start(host, func(c *serf.Config) { c.MemberlistConfig = memberlist.DefaultWANConfig() })
		}
		time.Sleep(settleTime)
		f.Cut(func(from, to netip.AddrPort) bool { return from.Addr() == ipOf(2) || to.Addr() == ipOf(2) })
		time.Sleep(2 * time.Second)
		began := time.Now()
		f.leave(last)
		if took := time.Since(began); took > 5*time.Second {
			f.Errorf("the leave takes %v", took)
		}
	})
}

// The agents that leave ack each other long before the survivor can.
func TestSerfShowsADistantSurvivorSimultaneousLeaves(t *testing.T) {
	if !isBuiltWithDropIn() {
		t.Skip("memberlist does not hand a leave over")
	}
	const runs, leavers = 10, 5
	failures := 0
	for range runs {
		playSerf(t, func(f fleet) { failures += f.leaveTogether(leavers, 300*time.Millisecond) })
	}
	if failures > runs*leavers/10 { // serf's own leave message is gossiped, and occasionally misses the survivor
		t.Errorf("the survivor reports %d of %d leaves as failures", failures, runs*leavers)
	}
}

// leaveTogether lets all agents but a distant one leave, and returns how many of them that one reports as failed.
func (f fleet) leaveTogether(leavers int, roundTrip time.Duration) (failures int) {
	isFar := func(from, to *network.Host) bool { return (from.Addr.Addr() == ipOf(1)) != (to.Addr.Addr() == ipOf(1)) }
	f.Break(network.Fault{Between: isFar, Latency: roundTrip / 2})
	events := make(chan serf.Event, 1000)
	f.start(1, func(c *serf.Config) { c.EventCh = events })
	var agents []*serf.Serf
	for i := range leavers {
		agents = append(agents, f.start(2+i, nil))
	}
	time.Sleep(time.Minute)
	var group sync.WaitGroup
	for _, agent := range agents {
		group.Go(func() { f.leave(agent) })
	}
	group.Wait()
	time.Sleep(time.Minute)
	for len(events) > 0 {
		if e := <-events; e.EventType() == serf.EventMemberFailed {
			failures++
		}
	}
	return failures
}

func TestForceLeaveSeparatesTwoSites(t *testing.T) {
	playSerf(t, func(f fleet) {
		var agents []*serf.Serf
		for host := 1; host <= 4; host++ {
			agents = append(agents, f.start(host, nil))
		}
		time.Sleep(settleTime)
		mend := f.Cut(func(from, to netip.AddrPort) bool { return from.Addr().Less(ipOf(3)) != to.Addr().Less(ipOf(3)) })
		time.Sleep(2 * time.Minute)
		for i, agent := range agents {
			if err := agent.RemoveFailedNode(agents[(i+2)%4].LocalMember().Name); err != nil {
				f.Error(err)
			}
		}
		time.Sleep(time.Minute)
		mend()
		time.Sleep(5 * time.Minute)
		for _, agent := range agents {
			if listed := agent.Memberlist().Members(); len(listed) != 2 {
				f.Errorf("%s lists %v", agent.LocalMember().Name, listed)
			}
		}
	})
}
