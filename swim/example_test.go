package swim_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// structs is a Wire for callers that pass structs instead of bytes.
type structs struct{}

func (structs) Memberlist() bool            { return false }
func (structs) PacketSize(*swim.Packet) int { return 100 }
func (structs) ClaimSize(*member.Claim) int { return 100 }

// An owner runs one member. The network is a map of the members that can be reached.
type owner struct {
	core    *swim.Core
	next    time.Duration // when to call Tick
	network map[netip.AddrPort]*owner
	addr    netip.AddrPort
}

func start(network map[netip.AddrPort]*owner, name, addr string, seeds ...netip.AddrPort) *owner {
	o := &owner{network: network, addr: netip.MustParseAddrPort(addr)}
	o.core = swim.New(swim.Config{
		Self: member.Claim{Name: name, Addr: o.addr, Stamp: member.Stamp{Life: member.Life{Boot: 1}}},
		Rand: rand.New(rand.NewPCG(1, uint64(len(network)))), Wire: structs{},
		ProbeInterval: time.Second, SuspicionMult: 4, IndirectProbes: 3, GossipInterval: 200 * time.Millisecond, GossipNodes: 3,
		RetransmitMult: 4, TombstoneTTL: time.Hour, Budget: 1400,
	})
	o.core.Join(0, seeds)
	network[o.addr] = o
	return o
}

// work carries out the output of a core. It is called after each input.
func (o *owner) work(now time.Duration) {
	var ready swim.Ready
	o.core.Ready(now, false, &ready)
	// 1. Report the changes of the membership list.
	for _, change := range ready.Changes {
		fmt.Printf("%s: %s is %s\n", o.core.View().Self().Name, change.Member.Name, change.Member.State)
	}
	// 2. Send the packets.
	for _, p := range ready.Packets {
		if to := o.network[p.To.Addr]; to != nil {
			to.core.Receive(now, o.addr, &p)
			to.work(now)
		}
	}
	// 3. Open the connections, and pass frames back and forth until one side has no answer.
	for _, dial := range ready.Dials {
		to := o.network[dial.To]
		if to == nil {
			o.core.Refused(now, &dial)
			continue
		}
		for frame := dial.First; frame.Kind != 0; {
			answer, _ := to.core.Frame(now, nil, &frame)
			if frame = answer; frame.Kind != 0 {
				frame, _ = o.core.Frame(now, &dial, &answer)
			}
		}
		to.work(now)
	}
	// 4. Call Tick at that time, if no other input comes first.
	o.next = ready.Next
	if len(ready.Dials) > 0 {
		o.work(now)
	}
}

// Two members find each other, and one of them crashes.
func Example() {
	network := map[netip.AddrPort]*owner{}
	a := start(network, "a", "10.0.0.1:7946")
	b := start(network, "b", "10.0.0.2:7946", a.addr)
	for now := time.Duration(0); now < time.Minute; now += 10 * time.Millisecond {
		if now == 20*time.Second {
			delete(network, b.addr)
		}
		for _, o := range []*owner{a, b} {
			if network[o.addr] == o && o.next <= now {
				o.core.Tick(now, now)
				o.work(now)
			}
		}
	}
	// Output:
	// b: a is alive
	// a: b is alive
	// a: b is suspect
	// a: b is dead
}
