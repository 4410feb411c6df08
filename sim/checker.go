package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
)

// A checker checks the invariants. It only observes the cluster.
type checker struct {
	c          *Cluster
	violation  *Violation // the first violation; later ones are ignored
	resting    bool       // the cluster has converged, and must stay idle
	deaths     []death
	tombstones map[viewKey]tombstone
	heard      map[*network.Host]time.Duration // when a message from each host was last delivered
	read       map[reading]int                 // the highest serial number read so far
	lastUpdate map[viewKey]time.Duration       // when an observer last received an update about an unreachable member
	sides      map[string]int                  // each node's side of the partition; nil without a partition
	sidesSince time.Duration                   // when sides last changed
}

// A viewKey identifies one observer's view of one member.
type viewKey struct {
	by *process
	of string
}

// A reading identifies one observer's copy of a metadata key of one member instance.
type reading struct {
	viewKey
	key  string
	life member.Life
}

// A tombstone records when an observer marked a member as dead or left.
type tombstone struct {
	member.Member
	at time.Duration
}

// A death records that one process declared another dead.
type death struct {
	at            time.Duration
	by, of        *process
	falsePositive bool // the process declared dead was running
}

func newChecker(c *Cluster) *checker {
	ch := &checker{c: c, tombstones: map[viewKey]tombstone{}, heard: map[*network.Host]time.Duration{}, read: map[reading]int{},
		lastUpdate: map[viewKey]time.Duration{}}
	c.observers = append(c.observers, ch.checkEvent)
	c.After(0, ch.tick)
	return ch
}

// Err returns the first invariant violation as a *[Violation], or nil.
func (c *Cluster) Err() error {
	if c.checker.violation == nil {
		return nil
	}
	return c.checker.violation
}

// require records a violation unless ok.
func (ch *checker) require(ok bool, law, format string, args ...any) {
	if !ok {
		ch.violate(law, format, args...)
	}
}

// violate records a violation. Checks that run for every packet or event call it directly, because passing arguments to require allocates.
func (ch *checker) violate(law, format string, args ...any) {
	if ch.violation == nil && ch.applies(law) {
		ch.violation = &Violation{law, ch.c.Now(), fmt.Sprintf(format, args...)}
	}
}

// checkEvent checks the invariants that an event can violate.
func (ch *checker) checkEvent(p *process, e Event) {
	p.needsRecount = true
	if ch.resting && e.Kind != Published && (e.Kind != Explained || !ch.c.settings.Memberlist) {
		ch.violate("rest", "%s reported %q after the cluster had converged", p.name, e)
	}
	switch e.Kind {
	case Isolated:
		p.isolated = true
	case Connected:
		p.isolated = false
		p.impairedAt = ch.c.Now()
	case NewStatus:
		p.statusSince = ch.c.Now()
	case Published:
		ch.checkValues(p, e.Name)
	case Joined, Refuted, Suspected, Failed, Departure, Explained:
		if e.Kind == Joined {
			ch.checkJoin(p, e.Name)
		}
		if e.Name != p.name {
			ch.checkMember(viewKey{p, e.Name}, e.Kind == Failed)
		}
	}
}

// checkMember checks an observer's view of a member after that view has changed.
func (ch *checker) checkMember(view viewKey, failed bool) {
	p := view.by
	m, _ := p.node.Member(view.of)
	own := ch.c.highestStamp(view.of)
	lies := ch.c.attacker.lies > 0
	if newer(m.Stamp, own) && !lies {
		ch.violate("own word", "%s sees %s at version %v, but its highest version is %v", p.name, view.of, m.Stamp, own)
	}
	if m.State == member.Left && !ch.announcedLeave(view.of, m.Stamp.Life) && !lies {
		ch.violate("own word", "%s sees %s as left, but it sent no leave message", p.name, view.of)
	}

	if !m.State.Live() {
		ch.tombstones[view] = tombstone{m, ch.c.Now()}
		if failed {
			ch.checkDeath(p, ch.c.latest(view.of), m.Stamp.Life)
		}
		return
	}

	if held, dead := ch.tombstones[view]; dead {
		ch.require(m.Stamp.Life != held.Stamp.Life || ch.mayHaveRefuted(view.of, held), "the dead stay dead",
			"%s saw %s as %v at version %v, and now as %v at %v", p.name, view.of, held.State, held.Stamp, m.State, m.Stamp)
		delete(ch.tombstones, view)
	}
	if _, lost := ch.unreachableSince(p, view.of); lost {
		ch.lastUpdate[view] = ch.c.Now()
	}
}

// mayHaveRefuted reports whether a member can have proved that it is alive since it was marked dead or left.
func (ch *checker) mayHaveRefuted(name string, held tombstone) bool {
	if held.State == member.Left && ch.c.attacker.lies == 0 && !ch.c.settings.Memberlist { // memberlist's protocol has no instance IDs
		return false
	}
	return slices.ContainsFunc(ch.c.byName[name], func(q *process) bool {
		return q.had(held.Stamp.Life) && (q.runs() || ch.heard[q.host] >= held.at)
	})
}

// announcedLeave reports whether the given instance of a member has started a graceful leave or was evicted.
func (ch *checker) announcedLeave(name string, life member.Life) bool {
	return slices.ContainsFunc(ch.c.byName[name], func(q *process) bool { return q.sentLeave && q.had(life) })
}

// had reports whether the process has ever used the given instance ID.
func (p *process) had(life member.Life) bool { return slices.Contains(p.lives, life) }

// checkDeath records that p has declared a process dead, and checks that this is not a forbidden false positive.
func (ch *checker) checkDeath(p, of *process, life member.Life) {
	if of == nil {
		return
	}
	now := ch.c.Now()
	own, _ := of.node.Member(of.name)
	ran := of.isUp() && own.Stamp.Life == life // false if the declaration was about an earlier instance
	ch.deaths = append(ch.deaths, death{now, p, of, ran})

	since := now - ch.c.patience()
	excused := p.impairedSince(since) || of.impairedSince(since) || ch.c.hadFaultBetween(p, of, since)
	ch.require(!ran || excused, "no false death", "%s declared running node %s dead", p.name, of.name)
	ch.require(!ran || !ch.c.onlyBrieflyDisturbed(), "brief disturbance",
		"%s declared %s dead while it could send", p.name, of.name)
}

// checkValues checks that p's copy of a member's metadata has not reverted to an older version.
func (ch *checker) checkValues(p *process, of string) {
	m, _ := p.node.Member(of)
	for _, key := range ch.c.keys {
		held := reading{viewKey{p, of}, key, m.Stamp.Life}
		number := p.read(of, key)
		ch.require(number == 0 || number >= ch.read[held], "values go forward",
			"%s read version %d of key %s of %s after version %d", p.name, number, key, of, ch.read[held])
		ch.read[held] = max(ch.read[held], number)
	}
}

// faultAftermath is how long after a fault a node may still lack the updates that it has missed.
const faultAftermath = 10 * time.Second

// checkJoin checks that p has a member's initial metadata value when it reports that member's join.
func (ch *checker) checkJoin(p *process, name string) {
	if ch.c.settings.Values == 0 || ch.c.settings.Memberlist || ch.c.latest(name) == nil || ch.hasTwin(name) {
		return
	}
	recently := ch.c.Now() - faultAftermath
	if ch.c.hadFault(recently) || p.impairedSince(recently) && p.started < recently {
		return
	}
	m, _ := p.node.Member(name)
	_, ok := p.node.Value(name, Initial)
	ch.require(ok || !m.State.Live() || ch.c.attacker.lies > 0, "values come along", "%s reported the join of %s without its metadata",
		p.name, name)
}

// unreachableSince reports whether the named node has exited, is leaving or is partitioned from p, and since when.
func (ch *checker) unreachableSince(p *process, name string) (since time.Duration, lost bool) {
	for _, q := range ch.c.byName[name] {
		if q.isUp() && ch.sides[p.name] == ch.sides[name] {
			return 0, false
		}
		since = max(since, q.ended, q.leaveBegan)
	}
	if ch.sides[p.name] != ch.sides[name] {
		since = max(since, ch.sidesSince)
	}
	return since, true
}

// pairInterval is the time between two ticks for each pair of nodes. A tick may visit all pairs, so a large cluster has fewer ticks.
const pairInterval = 2500 * time.Nanosecond

// tick periodically checks the invariants that have time limits.
func (ch *checker) tick() {
	c := ch.c
	n := time.Duration(len(c.names))
	c.After(max(time.Second, n*n*pairInterval), ch.tick)

	ch.findSides()
	mayBeUnreachable := c.names
	if ch.sides == nil {
		mayBeUnreachable = slices.DeleteFunc(slices.Clone(c.names), c.takesPart)
	}
	for _, p := range c.processes {
		if p != c.latest(p.name) {
			// A process is exempt while a newer one has its name.
			p.majorityHeldAt = c.Now()
			p.oneMajorityHeldAt = c.Now()
		}
	}

	for _, p := range c.upProcesses() {
		for _, name := range mayBeUnreachable {
			ch.checkDetection(p, name)
		}
		ch.checkOwnMajority(p)
		ch.checkOneMajority(p)
		ch.checkVerdict(p)
		ch.checkTraffic(p)
	}
}

// checkDetection checks that p does not list an unreachable member for longer than [Patience].
func (ch *checker) checkDetection(p *process, name string) {
	since, lost := ch.unreachableSince(p, name)
	if m, _ := p.node.Member(name); !lost || !m.State.Live() || p.pauses > 0 {
		return
	}
	took := ch.c.Now() - max(since, p.impairedAt, ch.lastUpdate[viewKey{p, name}])
	ch.require(took <= ch.c.patience(), "detection",
		"%s still lists %s, unreachable for %v; the limit is %v", p.name, name, took, ch.c.patience())
}

// findSides computes the connected components of the network. Two nodes are connected if traffic passes in at least one direction.
func (ch *checker) findSides() {
	c := ch.c
	if !c.hasPartition() {
		ch.sides = nil
		return
	}

	sides := map[string]int{}
	up := c.upProcesses()
	for i, p := range up {
		sides[p.name] = i + 1
		for _, q := range up[:i] {
			from, to := sides[p.name], sides[q.name]
			if from == to || !c.net.Reaches(p.host, q.host) && !c.net.Reaches(q.host, p.host) {
				continue
			}
			for name, side := range sides {
				if side == from {
					sides[name] = to
				}
			}
		}
	}

	for _, p := range up {
		for _, q := range up {
			if (sides[p.name] == sides[q.name]) != (ch.sides[p.name] == ch.sides[q.name]) {
				ch.sidesSince = c.Now()
			}
		}
	}
	ch.sides = sides
}

// hasTwin reports whether two processes with this name are running, or were within the last second.
func (ch *checker) hasTwin(name string) bool {
	return slices.ContainsFunc(ch.c.byName[name], func(q *process) bool {
		latest := ch.c.latest(name)
		return q != latest && (q.runs() || q.ended > latest.started && q.ended > ch.c.Now()-time.Second)
	})
}

// checkTraffic checks the number of packets that p has sent, once every ten periods.
func (ch *checker) checkTraffic(p *process) {
	if ch.c.Now() < p.countedAt+10*ch.c.settings.ProbeInterval {
		return
	}
	bound := 2*p.received + TrafficBound(ch.c.settings, len(ch.c.names))
	ch.require(p.sent <= bound || p.impairedSince(p.countedAt), "traffic",
		"%s has sent %d packets since %v, and received %d; the limit is %d", p.name, p.sent, p.countedAt, p.received, bound)
	p.restartTrafficCount(ch.c.Now())
}

func (p *process) restartTrafficCount(at time.Duration) {
	p.sent, p.received = 0, 0
	p.countedAt = at
}

// checkLeave checks the duration of a graceful leave that was acknowledged or has timed out.
func (ch *checker) checkLeave(p *process) {
	took := ch.c.Now() - p.leaveBegan
	disturbed := ch.c.hadFault(p.leaveBegan)
	for _, q := range ch.c.processes {
		disturbed = disturbed || q.impairedSince(p.leaveBegan) || q.ended > p.leaveBegan
	}
	ch.require(!p.leftConverged || disturbed || ch.c.settings.Memberlist || took <= 3*ch.c.settings.ProbeTimeout, "farewell",
		"the leave of %s was not acknowledged for %v", p.name, took)
}
