package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

func (p *planner) hostActivities() []activity {
	return []activity{
		{crashes, 2 * time.Minute, p.outage(crash)},
		{shutdowns, 2 * time.Minute, p.outage(shutdown)},
		{hostFailures, 2 * time.Minute, p.outage(hostFailure)},
		{crashLoops, 3 * time.Minute, p.crashLoop},
		{massLeaves, 3 * time.Minute, p.massLeave},
		{holderOutages, time.Minute, p.holderOutage},
		{strays, 3 * time.Minute, p.stray},
		{quickSeedRestarts, time.Minute, p.restartLoneSeed},
	}
}

func (p *planner) outage(how ending) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		lasts := pick(p, p.mostlyShort(10*time.Second), p.between(0, 90*time.Second))
		victims := p.some(pick(p, 1, 1, 1, 2, 2, len(p.machines)))
		p.at(at, func() { p.stop(how, 0, victims...) })
		for _, m := range victims {
			p.start(at+pick(p, lasts, p.between(0, lasts)), m)
		}
		return lasts
	}
}

func (p *planner) crashLoop(at time.Duration) (lasts time.Duration) {
	m, up, down := p.machine(), p.mostlyShort(10*time.Second), p.mostlyShort(5*time.Second)
	for range 3 + p.rand.IntN(8) {
		p.at(at+lasts, func() { p.stop(crash, 0, m) })
		lasts += p.between(down/2, down)
		p.start(at+lasts, m)
		lasts += p.between(up/2, up)
	}
	return lasts
}

// massLeave shuts all but one or two members down at once, each right after a broadcast.
func (p *planner) massLeave(at time.Duration) time.Duration {
	leavers, spread := p.shuffled()[1+p.rand.IntN(2):], pick(p, 0, 10*time.Millisecond, 200*time.Millisecond)
	lasts := p.between(15*time.Second, 40*time.Second)
	p.at(at, func() { p.stop(farewell, spread, leavers...) })
	for _, m := range leavers {
		p.start(at+lasts+p.mostlyShort(time.Second), m)
	}
	return lasts + time.Second
}

// holderOutage ends the process that holds a lease at that moment, if one does.
func (p *planner) holderOutage(at time.Duration) time.Duration {
	how, lasts, next := pick(p, crash, hostFailure), p.between(0, 30*time.Second), p.startup(at)
	var victims []*machine
	p.at(at, func() {
		victims = p.holderMachines()
		p.stop(how, 0, victims...)
	})
	p.at(at+lasts, func() {
		for _, m := range victims {
			p.world.start(m, next)
		}
	})
	return lasts
}

// stray restarts a node with only itself as a voter, and later corrects that.
func (p *planner) stray(at time.Duration) time.Duration {
	m, lasts, how := p.machine(), p.between(0, time.Minute), p.startup(at)
	how.staleVoters = []string{m.name}
	p.at(at, func() { p.stop(shutdown, 0, m); p.world.start(m, how) })
	p.at(at+lasts, func() { p.stop(shutdown, 0, m) })
	p.start(at+lasts, m)
	return lasts
}

// reuseAddress crashes a node that is no seed, and gives its address to a process of another cluster. The node comes back elsewhere.
func (p *planner) reuseAddress(at time.Duration) {
	m, pause, sameName := pick(p, p.machines[seeds:]...), p.mostlyShort(time.Minute), p.chance(0.5)
	p.at(at, func() { p.evict(m) })
	p.at(at+pause, func() { p.startForeign(m.name, sameName) })
	p.start(at+p.between(0, time.Minute), m)
}

func (p *planner) networkActivities() []activity {
	const every = 2 * time.Minute
	return []activity{
		{partitions, every, p.lasting(time.Minute, p.partition)},
		{packetLoss, every, p.lasting(time.Minute, p.losePackets)},
		{duplicates, every, p.lasting(time.Minute, p.duplicatePackets)},
		{pauses, every, p.lasting(30*time.Second, p.pause)},
		{brokenConnections, every, p.lasting(30*time.Second, p.breakConnections)},
		{brokenLinks, time.Minute, p.lasting(3*time.Minute, p.breakLinks)},
		{oneWayCuts, every, p.lasting(2*time.Minute, p.cutOneWay)},
		{blockedUDP, every, p.lasting(2*time.Minute, p.blockUDP)},
		{blockedTCP, every, p.lasting(2*time.Minute, p.blockTCP)},
		{lossyHosts, every, p.lasting(time.Minute, p.loseAtHost)},
		{mtuHoles, every, p.lasting(3*time.Minute, p.limitMTU)},
		{firewallFlushes, time.Minute, p.flushFirewall},
		{badMembers, every, p.connectBadly},
	}
}

// lasting turns a kind of network fault into an activity. A fault at time zero is there before the first process starts.
func (p *planner) lasting(longest time.Duration, draw func() *fault) func(time.Duration) time.Duration {
	return func(at time.Duration) time.Duration {
		f, lasts := draw(), pick(p, p.mostlyShort(longest), p.between(0, longest), p.between(0, longest))
		lasts = min(lasts, max(p.end-at, 10*time.Second))
		p.at(at-1, func() { p.inject(f) })
		p.at(at+lasts, func() { p.heal(f) })
		return lasts
	}
}

// link returns the path between two machines, or all paths of one.
func (p *planner) link() nektontest.Link {
	pair := p.shuffled()
	return nektontest.Link{From: pick(p, "", pair[1].name), To: pair[0].name}
}

func (p *planner) partition() *fault {
	side := namesOf(p.some(len(p.machines) - 1))
	f := &fault{what: fmt.Sprint("partition of ", side), quality: dead, side: side}
	f.apply = func() func() { p.cluster.Split(side); return func() { p.cluster.Split() } }
	return f
}

func (p *planner) pause() *fault {
	paused := namesOf(p.some(2))
	f := &fault{what: fmt.Sprint("pause of ", paused), quality: dead}
	for _, host := range paused {
		f.links = append(f.links, nektontest.Link{To: host})
	}
	f.apply = func() func() { p.cluster.Pause(paused...); return func() { p.cluster.Pause() } }
	return f
}

func (p *planner) losePackets() *fault {
	return p.drop(0.3*p.rand.Float64(), nektontest.Link{Only: nektontest.UDP})
}

func (p *planner) loseAtHost() *fault {
	l := nektontest.Link{To: p.machine().name}
	return p.drop(0.4*p.rand.Float64(), l)
}

func (p *planner) drop(share float64, links ...nektontest.Link) *fault {
	lose := func(l nektontest.Link) func() { return p.cluster.Drop(l, share) }
	f := onLinks(fmt.Sprintf("%.0f %% loss", 100*share), impaired, lose, links...)
	f.lossy = true
	return f
}

func (p *planner) duplicatePackets() *fault {
	repeat := func(l nektontest.Link) func() { return p.cluster.Break(l, network.Fault{Repeat: 0.2}) }
	return onLinks("duplicate packets", perfect, repeat, nektontest.Link{})
}

func (p *planner) breakConnections() *fault {
	begin := func(nektontest.Link) func() { p.breaking.Store(true); return func() { p.breaking.Store(false) } }
	return onLinks("connections break", impaired, begin, nektontest.Link{Only: nektontest.TCP})
}

// breakLinks cuts the links of one machine to one or more others, but never to all.
func (p *planner) breakLinks() *fault {
	all := p.shuffled()
	var links []nektontest.Link
	for _, other := range all[1 : 2+pick(p, 0, 0, p.rand.IntN(len(all)-2))] {
		links = append(links, nektontest.Link{From: all[0].name, To: other.name})
	}
	return onLinks("cut", dead, p.cluster.Cut, links...)
}

func (p *planner) cutOneWay() *fault {
	l := p.link()
	if l.OneWay = true; p.chance(0.5) {
		l.From, l.To = l.To, l.From
	}
	return pick(p, onLinks("cut", dead, p.cluster.Cut, l), p.firewall(l))
}

func (p *planner) blockUDP() *fault {
	l := pick(p, p.link(), p.link(), p.link(), nektontest.Link{})
	l.Only, l.OneWay = nektontest.UDP, p.chance(0.3)
	return onLinks("cut", dead, p.cluster.Cut, l)
}

func (p *planner) blockTCP() *fault {
	l := p.link()
	l.Only, l.OneWay = nektontest.TCP, p.chance(0.5)
	return p.firewall(l)
}

func (p *planner) firewall(links ...nektontest.Link) *fault {
	f := onLinks("firewall", dead, p.cluster.Firewall, links...)
	f.stateful = true
	return f
}

// limitMTU mostly spares TCP, whose segments are small enough where routers clamp them.
func (p *planner) limitMTU() *fault {
	l, bytes := p.link(), pick(p, 576, 1200, 1280)
	l.Only = pick(p, nektontest.UDP, nektontest.UDP, network.Everything)
	limit := func(l nektontest.Link) func() { return p.cluster.LimitMTU(l, bytes) }
	return onLinks(fmt.Sprint("MTU of ", bytes), impaired, limit, l)
}

func (p *planner) flushFirewall(at time.Duration) time.Duration {
	l := pick(p, p.link(), nektontest.Link{})
	p.at(at, func() { p.silence(l) })
	return 0
}

func namesOf(machines []*machine) (names []string) {
	for _, m := range machines {
		names = append(names, m.name)
	}
	slices.Sort(names)
	return names
}
