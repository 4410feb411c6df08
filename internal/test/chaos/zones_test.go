package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
)

// Zones change no assumption of any invariant. They only add faults, at the members through which a zone's traffic passes.

const (
	zones         feature = "zones"
	largeZones    feature = "large-zones"    // more machines, because a small zone fills its rounds with members of others
	zoneChanges   feature = "zone-changes"   // a machine's later processes have another zone, or none
	zoneFaults    feature = "zone-faults"    // a whole zone is cut off, on top of a broken link
	carrierFaults feature = "carrier-faults" // gray faults between a zone's carriers and the other zones
)

const zoneKnown invariant = "zone-known"

func zoneFeatures() featureList {
	return featureList{zones, largeZones, zoneChanges, carrierFaults, zoneFaults}
}

func (p *planner) enableZones() {
	p.enable(featureList{zones}, 0.6)
	if p.has(zones) {
		p.enable(featureList{largeZones}, 0.1)
		p.enable(featureList{zoneChanges}, 0.2)
		p.enable(featureList{carrierFaults}, 0.5)
		p.enable(featureList{zoneFaults}, 0.2)
	}
}

// extraMachines returns by how many machines the cluster is larger for the sake of its zones.
func (p *planner) extraMachines() int {
	if p.has(largeZones) {
		return 7
	}
	return 0
}

// drawZones puts the machines into one to five zones, of which the first ones are the largest.
func (p *planner) drawZones() {
	if !p.has(zones) {
		return
	}
	p.drawFor(zones)
	count := pick(p, 1, 2, 2, 2, 3, 3, 3, 4, 5)
	for i, m := range p.shuffled() {
		zone := i
		if i >= count {
			zone = min(p.rand.IntN(count), p.rand.IntN(count))
		}
		m.zone = fmt.Sprint("z", zone)
	}
}

func (p *planner) zoneActivities() []activity {
	return []activity{
		{zoneChanges, 2 * time.Minute, p.changeZone},
		{carrierFaults, time.Minute, p.lasting(2*time.Minute, p.impairCarriers)},
	}
}

func (p *planner) changeZone(at time.Duration) time.Duration {
	m := p.machine()
	zone := pick(p, "", "new", p.machine().zone, p.machine().zone)
	p.at(at, func() {
		p.stop(shutdown, 0, m)
		m.zone = zone
	})
	p.start(at, m)
	return 0
}

// carriers returns members through which the traffic of a zone passes while all machines run: one or both of those that send its
// metadata, or the one at which a sender's broadcasts enter.
func (p *planner) carriers(zone string) []*machine {
	place := func(m *machine) uint64 { return member.Hash(m.name) }
	ring := slices.DeleteFunc(slices.Clone(p.machines), func(m *machine) bool { return m.zone != zone })
	slices.SortFunc(ring, func(a, b *machine) int { return cmp.Compare(place(a), place(b)) })
	sender := p.machine()
	entry := max(0, slices.IndexFunc(ring, func(m *machine) bool { return place(m) >= place(sender) }))
	both := slices.Compact([]*machine{ring[0], ring[len(ring)/2]})
	return pick(p, both, both[:1], ring[entry:entry+1])
}

// impairCarriers draws a gray fault between carriers and either the other zones or their own, so that they remain members.
func (p *planner) impairCarriers() *fault {
	zone := p.machine().zone
	towardOwnZone := p.chance(0.25)
	inbound := p.chance(0.5)
	link := nektontest.Link{Only: pick(p, nektontest.UDP, nektontest.UDP, nektontest.TCP, network.Everything), OneWay: p.chance(0.5)}
	var links []nektontest.Link
	for _, carrier := range p.carriers(zone) {
		for _, other := range p.machines {
			link.From, link.To = carrier.name, other.name
			if inbound {
				link.From, link.To = link.To, link.From
			}
			if other != carrier && (other.zone == zone) == towardOwnZone {
				links = append(links, link)
			}
		}
	}
	cut := onLinks("cut", dead, p.cluster.Cut, links...)
	mtuHole := onLinks("MTU of 576", impaired, func(l nektontest.Link) func() { return p.cluster.LimitMTU(l, 576) }, links...)
	return pick(p, cut, cut, mtuHole, p.drop(0.4*p.rand.Float64(), links...))
}

// cutZone breaks a link, and then cuts a zone off, except for one gateway or none. One end of the link restarts meanwhile, so that the
// other has to learn of it through the few relays that are left.
func (p *planner) cutZone(at time.Duration) time.Duration {
	pair, zone := p.shuffled(), p.machine().zone
	gateway := pick(p, pair[0], pair[0], p.machine(), nil)
	cut := nektontest.Link{OneWay: p.chance(0.4), Only: pick(p, network.Everything, network.Everything, nektontest.UDP)}
	isInbound := p.chance(0.5)
	var links []nektontest.Link
	for _, inside := range p.machines {
		for _, outside := range p.machines {
			cut.From, cut.To = inside.name, outside.name
			if isInbound {
				cut.From, cut.To = cut.To, cut.From
			}
			if inside.zone == zone && outside.zone != zone && inside != gateway && outside != gateway {
				links = append(links, cut)
			}
		}
	}
	lasts := p.between(25*time.Second, 45*time.Second)
	link := nektontest.Link{From: pair[0].name, To: pair[1].name}
	for _, f := range []*fault{onLinks("cut", dead, p.cluster.Cut, link), onLinks("cut of a zone", dead, p.cluster.Cut, links...)} {
		p.at(at+p.mostlyShort(5*time.Second), func() { p.inject(f) })
		p.at(at+lasts, func() { p.heal(f) })
	}
	restart, how := at+p.between(5*time.Second, 10*time.Second), pick(p, crash, shutdown)
	p.at(restart, func() { p.stop(how, 0, pair[1]) })
	p.start(restart+p.mostlyShort(time.Second), pair[1])
	return lasts
}

// checkZones: a node knows the zone of each process that it lists, also during faults.
func (w *world) checkZones() {
	if !w.has(zones) {
		return
	}
	running := w.current()
	for _, other := range running {
		self, _ := other.Member(other.machine.name)
		for _, p := range running {
			if m, listed := p.Member(self.Name); listed && m.Instance == self.Instance {
				w.check(zoneKnown, m.Zone == other.machine.zone, "%s lists %s in zone %q", p, other, m.Zone)
			}
		}
	}
}
