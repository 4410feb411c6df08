//go:build go1.25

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
	carrierFaults feature = "carrier-faults" // gray faults between a zone's carriers and the other zones
)

const zoneKnown invariant = "zone-known"

func zoneFeatures() featureList { return featureList{zones, largeZones, zoneChanges, carrierFaults} }

func (p *planner) enableZones() {
	p.enable(featureList{zones}, 0.6)
	if p.has(zones) {
		p.enable(featureList{largeZones}, 0.1)
		p.enable(featureList{zoneChanges}, 0.2)
		p.enable(featureList{carrierFaults}, 0.5)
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

// checkZones: a node knows the zone of each process that it lists, also during faults. Only released relays do not pass it on.
func (w *world) checkZones() {
	if !w.has(zones) || w.lastOld > w.now()-settling {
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
