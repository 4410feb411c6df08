package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
)

// An attacker is not a member of the cluster. It sees packets, and sends some under the addresses
// of others.
type attacker struct {
	rand *rand.Rand
	lies int // that it has told
	seen int
	kept [256]overheard // a random sample of those that it has seen

	replayed time.Duration // when it last replayed one
}

type overheard struct {
	from, to netip.AddrPort
	data     []byte
	lost     *network.Host // the sender, if it did not arrive
}

// hear may keep a packet.
func (x *attacker) hear(p overheard) {
	x.seen++
	if i := x.rand.IntN(x.seen); i < len(x.kept) {
		p.data = slices.Clone(p.data)
		x.kept[i] = p
	}
}

// pace is how often each victim gets a packet of an attacker.
const pace = 50 * time.Millisecond

func (c *Cluster) doAttack(a *Action) error {
	forge := map[string]func(to string) overheard{"replays": c.replay, "strangers": c.invent, "lies": c.lie}[a.Key]
	if forge == nil {
		return fmt.Errorf("%v: want replays, strangers or lies", a)
	}
	if a.Key != "replays" { // which are the same for all, also for nodes that start later
		for _, name := range c.choose(a.Who, nil) {
			if c.latest(name) == nil && !several(a.Who) {
				return fmt.Errorf("%v: %s was never started", a, name)
			}
		}
	}
	era, end := c.era, c.Later(a.For)
	var send func()
	send = func() {
		if c.era != era || c.Now() > end {
			return
		}
		for _, name := range c.choose(a.Who, nil) {
			p := c.latest(name)
			if p == nil {
				continue
			}
			if x := forge(name); x.data != nil {
				p.take(x.lost, x.from, x.data)
			}
		}
		c.After(pace, send)
	}
	send()
	return nil
}

// replay sends a packet again. One that was lost on its way to the same node is no replay there. It is only late, as
// in a slow network, and the laws have to know that it arrives now.
func (c *Cluster) replay(to string) overheard {
	c.attacker.replayed = c.Now()
	kept := &c.attacker.kept[c.attacker.rand.IntN(len(c.attacker.kept))]
	p := *kept
	if p.to == c.addrs[to] {
		kept.lost = nil
	} else {
		p.lost = nil
	}
	return p
}

// invent claims that a member is alive that does not exist.
func (c *Cluster) invent(to string) overheard {
	rng := c.attacker.rand
	at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 66, byte(rng.Uint32()), byte(rng.Uint32())}), 7946)
	return c.claim(to, member.Claim{Name: fmt.Sprint("x", rng.IntN(1000)), Addr: at, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}})
}

// lie says something wrong about a member.
func (c *Cluster) lie(to string) overheard {
	rng := c.attacker.rand
	name := c.names[rng.IntN(len(c.names))]
	p := c.latest(name)
	if p == nil { // it is only known as a seed
		return overheard{}
	}
	own, ok := p.node.Member(name)
	if !ok {
		return overheard{}
	}
	c.attacker.lies++
	stamp := own.Stamp
	switch part, more := rng.IntN(3), rng.IntN(c.attacker.lies+2); part {
	case 0:
		stamp.Generation += uint64(more)
	case 1:
		stamp.Boot += uint64(more)
	case 2:
		stamp.Incarnation += uint32(more)
	}
	if c.settings.Memberlist {
		stamp.Life = member.Life{}
	}
	return c.claim(to, member.Claim{
		Name: name, Addr: own.Addr, State: member.Alive + member.State(rng.IntN(4)), From: c.names[rng.IntN(len(c.names))],
		Stamp: stamp,
	})
}

// claim packs a claim, as if a member had sent it.
func (c *Cluster) claim(to string, claim member.Claim) overheard {
	claim.Versions = [6]byte{1, 5, 2} // or members of memberlist would not read it
	name := c.names[c.attacker.rand.IntN(len(c.names))]
	from := c.addrs[name]
	packet := swim.Packet{From: name, ReplyTo: from, For: c.mark(to), Claims: []member.Claim{claim}}
	return overheard{from: from, data: wireOf(c.settings).AppendPacket(nil, &packet)}
}

// mark is the [swim.Mark] of news for a node.
func (c *Cluster) mark(name string) uint32 {
	own, _ := c.latest(name).node.Member(name)
	return swim.Mark(name, own.Stamp.Life)
}
