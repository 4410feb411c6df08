package swim_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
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

	drops func(now time.Duration, p swim.Packet) bool // if set, it sees each outgoing packet, and decides whether that is lost
}

func start(network map[netip.AddrPort]*owner, rules swim.Rules, name, addr string, seeds ...netip.AddrPort) *owner {
	o := &owner{network: network, addr: netip.MustParseAddrPort(addr)}
	o.core = swim.New(swim.Config{
		Self: member.Claim{Name: name, Addr: o.addr, Stamp: member.Stamp{Life: member.Life{Boot: 1}}},
		Rand: rand.New(rand.NewPCG(1, uint64(len(network)))), Wire: structs{}, Rules: rules,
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
	// 1. Call Tick at this time, if no other input comes first.
	o.next = ready.Next
	// 2. Report the changes of the membership list.
	for _, change := range ready.Changes {
		fmt.Printf("%s: %s is %s\n", o.core.View().Self().Name, change.Member.Name, change.Member.State)
	}
	// 3. Send the packets.
	for _, p := range ready.Packets {
		if o.drops != nil && o.drops(now, p) {
			continue
		}
		if to := o.network[p.To.Addr]; to != nil {
			to.core.Receive(now, o.addr, &p)
			to.work(now)
		}
	}
	// 4. Open the connections, and pass frames back and forth until one side has no answer.
	for _, dial := range ready.Dials {
		to := o.network[dial.To]
		if to == nil {
			o.core.Refused(now, &dial)
			continue
		}
		for frame := dial.First; frame.Kind != 0; {
			answer, _ := to.core.Frame(now, nil, &frame)
			if answer.Kind == 0 {
				break
			}
			frame, _ = o.core.Frame(now, &dial, &answer)
		}
		to.work(now)
	}
	if len(ready.Dials) > 0 {
		o.work(now)
	}
}

// run advances the clock, and calls Tick for each of the members when it is due.
func run(from, until time.Duration, owners ...*owner) {
	for now := from; now < until; now += 10 * time.Millisecond {
		for _, o := range owners {
			if o.next <= now {
				o.core.Tick(now, now)
				o.work(now)
			}
		}
	}
}

// Two members find each other, and one of them crashes.
func Example() {
	network := map[netip.AddrPort]*owner{}
	a := start(network, swim.Nekton, "a", "10.0.0.1:7946")
	b := start(network, swim.Nekton, "b", "10.0.0.2:7946", a.addr)
	run(0, 20*time.Second, a, b)
	delete(network, b.addr)
	run(20*time.Second, time.Minute, a)
	// Output:
	// b: a is alive
	// a: b is alive
	// a: b is suspect
	// a: b is dead
}

// Two protocol periods of member a under plain SWIM (§3.1). Its packets to b are lost, so it probes b through c, and does not suspect it.
func Example_protocolPeriod() {
	network := map[netip.AddrPort]*owner{}
	a := start(network, swim.PlainSWIM, "a", "10.0.0.1:7946")
	b := start(network, swim.PlainSWIM, "b", "10.0.0.2:7946", a.addr)
	c := start(network, swim.PlainSWIM, "c", "10.0.0.3:7946", a.addr)
	run(0, 10*time.Second, a, b, c)

	kinds := map[probe.Kind]string{probe.Ping: "ping", probe.PingReq: "ping-req", probe.Ack: "ack"}
	for _, o := range network {
		o.drops = func(now time.Duration, p swim.Packet) bool {
			fmt.Printf("%.2f s  %s -> %s  %s\n", now.Seconds(), p.From, p.To.Name, kinds[p.Probe.Kind])
			return p.From == "a" && p.To.Name == "b"
		}
	}
	run(10*time.Second, 12*time.Second, a) // b and c still respond, but start no probes of their own
	// Output:
	// b: a is alive
	// a: b is alive
	// c: a is alive
	// a: c is alive
	// c: b is alive
	// b: c is alive
	// 10.09 s  a -> b  ping
	// 10.59 s  a -> c  ping-req
	// 10.59 s  c -> b  ping
	// 10.59 s  b -> c  ack
	// 10.59 s  c -> a  ack
	// 11.09 s  a -> c  ping
	// 11.09 s  c -> a  ack
}
