package sim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// The simulator checks invariants, not traces, so tests do not depend on exact timing. Two rules affect only averages, and
// the tests of package swim check them instead: an isolated node reports no suspicions, and confirmations are expected only from members
// that can give them.

// Laws returns the name and description of each invariant. The invariants hold in every run, under any fault. A node's time limits
// restart when it resumes from a pause, when its wall clock is changed, and when it stops being isolated.
//
// Five invariants depend on nekton's extensions, and are not checked if [Settings].Rules selects plain SWIM or Lifeguard: "brief
// disturbance", "majority", "one majority", "values come along" and "rest".
func Laws() [][2]string {
	return [][2]string{
		{"the dead stay dead", "A node that sees a member as dead or left does not see the same instance as alive again, unless the member " +
			"is running or a message from it arrived later."},
		{"own word", "No node sees a member at a higher version than the member has ever had, or as left without its leave message. Only " +
			"the member itself originates these."},
		{"detection", "A process that has exited or is unreachable stays listed for at most Patience after the last update about it " +
			"arrived."},
		{"no false death", "A node does not declare a running process dead if the network between the two has been free of faults for " +
			"Patience."},
		{"brief disturbance", "With the default timing, a node does not declare a running process dead because of up to 3 s of REJECT, " +
			"reset or closed connections, or a proxy restart, even while other processes crash. This needs its own packets to arrive."},
		{"majority", "A node has quorum only while it sees a majority of the voters as alive, plus five seconds in which it may query " +
			"their neighbors. Two sides of a partition therefore do not both have quorum for long."},
		{"one list", "Two different voter lists never both have a majority, unless a node starts with an old list during a change. A " +
			"voter counts only for nodes that have the same list."},
		{"one majority", "While more than half of the voters have quorum and see a node as dead or left, that node keeps quorum for at " +
			"most ten periods or ten seconds, whichever is longer. It learns this by push-pull, which needs TCP and no forged or replayed " +
			"packets. Across a partition, the invariants majority and detection apply instead. memberlist's wire protocol adds one " +
			"PushPullInterval."},
		{"verdict", "The legacy status SUSPECT_NOT_IN_QUORUM lasts for at most QuorumTimeout."},
		{"values go forward", "No node reads an older metadata value of a process after a newer one."},
		{"values come along", "A node that reports a join has the member's metadata, unless the network was faulty just before."},
		{"farewell", "In a converged cluster without faults, a graceful leave is acknowledged within three times ProbeTimeout."},
		{"packet size", "No UDP packet is larger than 1400 bytes."},
		{"traffic", "In ten periods, a node sends at most two packets for each one that it received, plus TrafficBound."},
		{"agreement", "After all faults end, every running node eventually sees exactly the running nodes as alive."},
		{"values arrive", "After all faults end, every node eventually has the latest metadata, and no deleted values."},
		{"quorum returns", "After all faults end, a node that sees a majority of the voters as alive eventually has quorum, unless another " +
			"voter list has a quorum too."},
		{"rest", "A converged cluster is idle. Nodes send only pings and acks, and open no TCP connection unless a member has failed. On " +
			"memberlist's wire protocol, they also run push-pulls, and a dead member may turn out to have left."},
	}
}

// applies reports whether the selected rules promise an invariant.
func (l *checker) applies(law string) bool {
	switch law {
	case "brief disturbance", "majority", "one majority", "values come along", "rest":
		return l.c.settings.Rules == swim.Nekton
	}
	return true
}

// checked returns the number of invariants that apply.
func (l *checker) checked() int {
	return len(slices.DeleteFunc(Laws(), func(law [2]string) bool { return !l.applies(law[0]) }))
}

// Patience returns the worst-case time that a node needs to detect by itself that one of n members has failed. It is the sum of:
//
//	the wait for a probe      12 n periods, if wall clocks jump in each
//	a probe                   8 periods, stretched by the worst local health
//	the longest suspicion     6 × SuspicionMult × max(1, log10 n) periods
func Patience(s Settings, n int) time.Duration {
	suspicion := 6 * float64(s.SuspicionMult) * max(1, math.Log10(float64(n)))
	return time.Duration((12*float64(n) + 8 + suspicion) * float64(max(s.ProbeInterval, 2*s.ProbeTimeout)))
}

// TrafficBound returns how many packets a node in a cluster of n may send in ten periods, not counting responses. The worst case is an
// isolated node, which probes every member in each period, with two retries and three relays.
func TrafficBound(s Settings, n int) int {
	gossip := 0
	if s.GossipInterval > 0 {
		gossip = 3 * int(s.ProbeInterval/s.GossipInterval)
	}
	return 12 * (6*n + gossip)
}

// A Violation reports a violated invariant. Law is its name in [Laws].
type Violation struct {
	Law   string
	At    time.Duration
	Facts string
}

// Error returns the invariant's name, the virtual time and the details.
func (v *Violation) Error() string {
	return fmt.Sprintf("invariant %q violated at %v: %s", v.Law, v.At, v.Facts)
}

// A checker checks the invariants. It only observes the cluster.
type checker struct {
	c          *Cluster
	broken     *Violation // the first violation; later ones are ignored
	resting    bool       // the cluster has converged, and must stay idle
	deaths     []death
	tombstones map[viewKey]tombstone
	heard      map[*network.Host]time.Duration // when a message from each host was last delivered
	read       map[reading]int                 // the highest serial number read so far
	lastUpdate map[viewKey]time.Duration       // when an observer last received an update about an unreachable member
	sides      map[string]int                  // each node's side of the partition; nil without a partition
	divided    time.Duration                   // when sides last changed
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
	l := &checker{c: c, tombstones: map[viewKey]tombstone{}, heard: map[*network.Host]time.Duration{}, read: map[reading]int{},
		lastUpdate: map[viewKey]time.Duration{}}
	c.observers = append(c.observers, l.checkEvent)
	c.After(0, l.tick)
	return l
}

// Err returns the first invariant violation as a *[Violation], or nil.
func (c *Cluster) Err() error {
	if c.checker.broken == nil {
		return nil
	}
	return c.checker.broken
}

func (l *checker) holds(ok bool, law, format string, args ...any) {
	if !ok {
		l.fails(law, format, args...)
	}
}

// fails records a violation. Checks that run for every packet or event call it directly, because passing arguments to holds allocates.
func (l *checker) fails(law, format string, args ...any) {
	if l.broken == nil && l.applies(law) {
		l.broken = &Violation{law, l.c.Now(), fmt.Sprintf(format, args...)}
	}
}

// checkEvent checks the invariants that an event can violate.
func (l *checker) checkEvent(p *process, e Event) {
	p.recount = true
	if l.resting && e.Kind != Published && (e.Kind != Explained || !l.c.settings.Memberlist) {
		l.fails("rest", "%s reported %q after the cluster had converged", p.name, e)
	}
	switch e.Kind {
	case CutOff:
		p.isolated = true
	case Connected:
		p.isolated, p.impairedAt = false, l.c.Now()
	case NewStatus:
		p.statusSince = l.c.Now()
	case Published:
		l.checkValues(p, e.Name)
	case Joined, Refuted, Suspected, Failed, Departure, Explained:
		if e.Kind == Joined {
			l.checkJoin(p, e.Name)
		}
		if e.Name != p.name {
			l.checkMember(viewKey{p, e.Name}, e.Kind == Failed)
		}
	}
}

// checkMember checks an observer's view of a member after that view has changed.
func (l *checker) checkMember(see viewKey, failed bool) {
	p := see.by
	m, _ := p.node.Member(see.of)
	own, lies := l.c.newest(see.of), l.c.attacker.lies > 0
	if newer(m.Stamp, own) && !lies {
		l.fails("own word", "%s sees %s at version %v, but its highest version is %v", p.name, see.of, m.Stamp, own)
	}
	if m.State == member.Left && !l.announcedLeave(see.of, m.Stamp.Life) && !lies {
		l.fails("own word", "%s sees %s as left, but it sent no leave message", p.name, see.of)
	}
	if !m.State.Live() {
		l.tombstones[see] = tombstone{m, l.c.Now()}
		if failed {
			l.checkDeath(p, l.c.latest(see.of), m.Stamp.Life)
		}
		return
	}
	if held, dead := l.tombstones[see]; dead {
		l.holds(m.Stamp.Life != held.Stamp.Life || l.mayHaveRefuted(see.of, held), "the dead stay dead",
			"%s saw %s as %v at version %v, and now as %v at %v", p.name, see.of, held.State, held.Stamp, m.State, m.Stamp)
		delete(l.tombstones, see)
	}
	if _, lost := l.lost(p, see.of); lost {
		l.lastUpdate[see] = l.c.Now()
	}
}

// mayHaveRefuted reports whether a member can have proved that it is alive since it was marked dead or left.
func (l *checker) mayHaveRefuted(name string, held tombstone) bool {
	if held.State == member.Left && l.c.attacker.lies == 0 && !l.c.settings.Memberlist { // memberlist's protocol has no instance IDs
		return false
	}
	return slices.ContainsFunc(l.c.byName[name], func(q *process) bool {
		return q.had(held.Stamp.Life) && (q.runs() || l.heard[q.host] >= held.at)
	})
}

// announcedLeave reports whether the given instance of a member has started a graceful leave or was evicted.
func (l *checker) announcedLeave(name string, life member.Life) bool {
	return slices.ContainsFunc(l.c.byName[name], func(q *process) bool { return q.sentLeave && q.had(life) })
}

// had reports whether the process has ever used the given instance ID.
func (p *process) had(life member.Life) bool { return slices.Contains(p.lives, life) }

// checkDeath records that p has declared a process dead, and checks that this is not a forbidden false positive.
func (l *checker) checkDeath(p, of *process, life member.Life) {
	if of == nil {
		return
	}
	now := l.c.Now()
	own, _ := of.node.Member(of.name)
	ran := of.up() && own.Stamp.Life == life // false if the declaration was about an earlier instance
	l.deaths = append(l.deaths, death{now, p, of, ran})
	since := now - l.c.patience()
	excused := p.impairedSince(since) || of.impairedSince(since) || l.c.faulty(p, of, since)
	l.holds(!ran || excused, "no false death", "%s declared running node %s dead", p.name, of.name)
	l.holds(!ran || !l.c.onlyBrieflyDisturbed(), "brief disturbance", "%s declared %s dead while it could send", p.name, of.name)
}

// checkValues checks that p's copy of a member's metadata has not reverted to an older version.
func (l *checker) checkValues(p *process, of string) {
	m, _ := p.node.Member(of)
	for _, key := range l.c.keys {
		see, number := reading{viewKey{p, of}, key, m.Stamp.Life}, p.read(of, key)
		l.holds(number == 0 || number >= l.read[see], "values go forward",
			"%s read version %d of key %s of %s after version %d", p.name, number, key, of, l.read[see])
		l.read[see] = max(l.read[see], number)
	}
}

// checkJoin checks that p has a member's initial metadata value when it reports that member's join.
func (l *checker) checkJoin(p *process, name string) {
	of, recently := l.c.latest(name), l.c.Now()-10*time.Second
	if l.c.settings.Values == 0 || l.c.settings.Memberlist || of == nil || l.twinned(name) || l.c.faulty(nil, nil, recently) ||
		p.impairedSince(recently) && p.started < recently {
		return
	}
	m, _ := p.node.Member(name)
	_, ok := p.node.Value(name, Initial)
	l.holds(ok || !m.State.Live() || l.c.attacker.lies > 0, "values come along", "%s reported the join of %s without its metadata",
		p.name, name)
}

// lost reports whether the named node has exited, is leaving or is partitioned from p, and since when.
func (l *checker) lost(p *process, name string) (since time.Duration, lost bool) {
	for _, q := range l.c.byName[name] {
		if q.up() && l.sides[p.name] == l.sides[name] {
			return 0, false
		}
		since = max(since, q.ended, q.leaving)
	}
	if l.sides[p.name] != l.sides[name] {
		since = max(since, l.divided)
	}
	return since, true
}

// tick periodically checks the invariants that have time limits.
func (l *checker) tick() {
	c := l.c
	n := time.Duration(len(c.names))
	c.After(max(time.Second, n*n*2500*time.Nanosecond), l.tick)
	l.findSides()
	gone := c.names
	if l.sides == nil {
		gone = nil
		for _, name := range c.names {
			if !c.takesPart(name) {
				gone = append(gone, name)
			}
		}
	}
	for _, p := range c.processes {
		if p != c.latest(p.name) {
			p.justified, p.accepted = c.Now(), c.Now() // exempt while a newer process has its name
		}
	}
	for _, p := range c.up() {
		for _, name := range gone {
			l.checkDetection(p, name)
		}
		l.checkQuorum(p)
		l.checkTraffic(p)
	}
}

// checkDetection checks that p does not list an unreachable member for longer than [Patience].
func (l *checker) checkDetection(p *process, name string) {
	since, lost := l.lost(p, name)
	if m, _ := p.node.Member(name); !lost || !m.State.Live() || p.pauses > 0 {
		return
	}
	took := l.c.Now() - max(since, p.impairedAt, l.lastUpdate[viewKey{p, name}])
	l.holds(took <= l.c.patience(), "detection", "%s still lists %s, unreachable for %v; the limit is %v", p.name, name, took, l.c.patience())
}

// findSides computes the connected components of the network. Two nodes are connected if traffic passes in at least one direction.
func (l *checker) findSides() {
	c := l.c
	if !c.hasPartition() {
		l.sides = nil
		return
	}
	sides, up := map[string]int{}, c.up()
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
			if (sides[p.name] == sides[q.name]) != (l.sides[p.name] == l.sides[q.name]) {
				l.divided = c.Now()
			}
		}
	}
	l.sides = sides
}

// majority returns the number of voters that p sees as live and that share its voter list, and the length of that list. After a recent
// network fault, voters with a different list count too, because p may not have learned of the change.
func (p *process) majority() (alive, all int) {
	c := p.cluster
	deaf := c.faulty(nil, nil, c.Now()-10*time.Second)
	for _, name := range p.voters() {
		if m, _ := p.node.Member(name); m.State.Live() && (deaf || !c.Running(name) || c.checker.twinned(name) || p.sharesVoters(name)) {
			alive++
		}
	}
	return alive, len(p.voters())
}

func (l *checker) checkQuorum(p *process) {
	now, status := l.c.Now(), p.node.Status()
	if p.recount || l.c.voters.changing { // recount only after an event at p, or during a voter change
		alive, all := p.majority()
		p.recount = all > 0 && 2*alive <= all && status == types.NODE_STATUS_UP
	}
	if !p.recount || p.pauses > 0 {
		p.justified = now
	}
	l.holds(now-max(p.justified, p.impairedAt) <= 5*time.Second, "majority", "%s has reported quorum without a majority since %v", p.name,
		p.justified)
	mute := slices.ContainsFunc(l.c.faults, func(f *fault) bool { return f.until == notYet && f.Only == network.Streams && f.Lose >= 1 })
	if status != types.NODE_STATUS_UP || p.pauses > 0 || mute || l.sides != nil || l.c.attacker.lies > 0 || !l.outvoted(p) {
		p.accepted = now
	}
	p.accepted = max(p.accepted, l.c.attacker.replayed) // a replayed ping makes the node believe that it is reachable
	patience := max(10*l.c.settings.ProbeInterval, 10*time.Second)
	if l.c.settings.Memberlist { // the node must wait for the next periodic push-pull
		patience += cmp.Or(l.c.settings.PushPullInterval, 30*time.Second)
	}
	l.holds(now-max(p.accepted, p.impairedAt) <= patience, "one majority",
		"%s has reported quorum since %v, and so does a majority that excludes it", p.name, p.accepted)
	l.holds(status != types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM || p.pauses > 0 ||
		now-max(p.statusSince, p.impairedAt) <= l.c.settings.QuorumTimeout+time.Second,
		"verdict", "%s has been %v since %v", p.name, status, p.statusSince)
}

// twinned reports whether two processes with this name are running, or were within the last second.
func (l *checker) twinned(name string) bool {
	return slices.ContainsFunc(l.c.byName[name], func(q *process) bool {
		latest := l.c.latest(name)
		return q != latest && (q.runs() || q.ended > latest.started && q.ended > l.c.Now()-time.Second)
	})
}

// outvoted reports whether more than half of the voters have quorum and do not see p as live. Voters with a duplicate process are skipped,
// because they can count on both sides.
func (l *checker) outvoted(p *process) bool {
	against, voters := 0, p.voters()
	for _, name := range voters {
		if q := l.c.latest(name); q != nil && q != p && !l.twinned(name) && q.up() && q.pauses == 0 && q.node.Status() == types.NODE_STATUS_UP {
			if m, _ := q.node.Member(p.name); !m.State.Live() {
				against++
			}
		}
	}
	return 2*against > len(voters)
}

// checkTraffic checks the number of packets that p has sent, once every ten periods.
func (l *checker) checkTraffic(p *process) {
	if l.c.Now() < p.countedAt+10*l.c.settings.ProbeInterval {
		return
	}
	bound := 2*p.got + TrafficBound(l.c.settings, len(l.c.names))
	l.holds(p.sent <= bound || p.impairedSince(p.countedAt), "traffic",
		"%s has sent %d packets since %v, and received %d; the limit is %d", p.name, p.sent, p.countedAt, p.got, bound)
	p.sent, p.got, p.countedAt = 0, 0, l.c.Now()
}

// checkLeave checks the duration of a graceful leave that was acknowledged or has timed out.
func (l *checker) checkLeave(p *process) {
	took, disturbed := l.c.Now()-p.leaving, l.c.faulty(nil, nil, p.leaving)
	for _, q := range l.c.processes {
		disturbed = disturbed || q.impairedSince(p.leaving) || q.ended > p.leaving
	}
	l.holds(!p.agreed || disturbed || l.c.settings.Memberlist || took <= 3*l.c.settings.ProbeTimeout, "farewell",
		"the leave of %s was not acknowledged for %v", p.name, took)
}
