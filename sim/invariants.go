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
func (l *laws) applies(law string) bool {
	switch law {
	case "brief disturbance", "majority", "one majority", "values come along", "rest":
		return l.c.settings.Rules == swim.Nekton
	}
	return true
}

// checked returns the number of invariants that apply.
func (l *laws) checked() int {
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

// laws watch a cluster, and change nothing.
type laws struct {
	c       *Cluster
	broken  *Violation // the first; later ones are ignored
	resting bool       // nothing may happen
	deaths  []death
	buried  map[sight]grave
	heard   map[*network.Host]time.Duration // when anybody last received something from a process
	read    map[reading]int                 // the newest value that was read
	news    map[sight]time.Duration         // when a process last heard of a member that is lost
	sides   map[string]int                  // names of one side can reach each other
	divided time.Duration                   // since when the sides are as they are
}

// A sight is a process and a name that it looks at.
type sight struct {
	by *process
	of string
}

// A reading is what a process reads of a key in one life of its owner.
type reading struct {
	sight
	key  string
	life member.Life
}

// A grave is a member that a node holds dead or left.
type grave struct {
	member.Member
	at time.Duration
}

// A death is the verdict of one process that another one is dead.
type death struct {
	at     time.Duration
	by, of *process
	false  bool // of ran
}

func watch(c *Cluster) *laws {
	l := &laws{c: c, buried: map[sight]grave{}, heard: map[*network.Host]time.Duration{}, read: map[reading]int{},
		news: map[sight]time.Duration{}}
	c.observers = append(c.observers, l.happened)
	c.After(0, l.tick)
	return l
}

// Err returns the first invariant violation as a *[Violation], or nil.
func (c *Cluster) Err() error {
	if c.laws.broken == nil {
		return nil
	}
	return c.laws.broken
}

func (l *laws) holds(ok bool, law, format string, args ...any) {
	if !ok {
		l.fails(law, format, args...)
	}
}

// fails notes a broken law. Checks that run for each packet or event call it themselves, since the arguments take memory.
func (l *laws) fails(law, format string, args ...any) {
	if l.broken == nil && l.applies(law) {
		l.broken = &Violation{law, l.c.Now(), fmt.Sprintf(format, args...)}
	}
}

// happened checks an event.
func (l *laws) happened(p *process, e Event) {
	p.counts = true
	if l.resting && e.Kind != Published && (e.Kind != Explained || !l.c.settings.Memberlist) {
		l.fails("rest", "%s reported %q after the cluster had converged", p.name, e)
	}
	switch e.Kind {
	case CutOff:
		p.alone = true
	case Connected:
		p.alone, p.hindered = false, l.c.Now()
	case NewStatus:
		p.doubts = l.c.Now()
	case Published:
		l.values(p, e.Name)
	case Joined, Refuted, Suspected, Failed, Departure, Explained:
		if e.Kind == Joined {
			l.joined(p, e.Name)
		}
		if e.Name != p.name {
			l.member(sight{p, e.Name}, e.Kind == Failed)
		}
	}
}

// member checks the state in which a node holds a member now.
func (l *laws) member(see sight, failed bool) {
	p := see.by
	m, _ := p.node.Member(see.of)
	own, lies := l.c.newest(see.of), l.c.attacker.lies > 0
	if newer(m.Stamp, own) && !lies {
		l.fails("own word", "%s sees %s at version %v, but its highest version is %v", p.name, see.of, m.Stamp, own)
	}
	if m.State == member.Left && !l.saidGoodbye(see.of, m.Stamp.Life) && !lies {
		l.fails("own word", "%s sees %s as left, but it sent no leave message", p.name, see.of)
	}
	if !m.State.Live() {
		l.buried[see] = grave{m, l.c.Now()}
		if failed {
			l.died(p, l.c.latest(see.of), m.Stamp.Life)
		}
		return
	}
	if held, dead := l.buried[see]; dead {
		l.holds(m.Stamp.Life != held.Stamp.Life || l.maySpeak(see.of, held), "the dead stay dead",
			"%s saw %s as %v at version %v, and now as %v at %v", p.name, see.of, held.State, held.Stamp, m.State, m.Stamp)
		delete(l.buried, see)
	}
	if _, lost := l.lost(p, see.of); lost {
		l.news[see] = l.c.Now()
	}
}

// maySpeak reports whether a member that was held dead can have shown since then that it is alive.
func (l *laws) maySpeak(name string, held grave) bool {
	if held.State == member.Left && l.c.attacker.lies == 0 && !l.c.settings.Memberlist { // where another life looks the same
		return false
	}
	return slices.ContainsFunc(l.c.lives[name], func(q *process) bool {
		return q.had(held.Stamp.Life) && (q.runs() || l.heard[q.host] >= held.at)
	})
}

// saidGoodbye reports whether a process has said in a life that it goes, or has lost its name.
func (l *laws) saidGoodbye(name string, life member.Life) bool {
	return slices.ContainsFunc(l.c.lives[name], func(q *process) bool { return q.goodbye && q.had(life) })
}

// had reports whether a process has ever had a life.
func (p *process) had(life member.Life) bool { return slices.Contains(p.lives, life) }

// died checks a verdict.
func (l *laws) died(p, of *process, life member.Life) {
	if of == nil {
		return
	}
	now := l.c.Now()
	own, _ := of.node.Member(of.name)
	ran := of.up() && own.Stamp.Life == life // else it was an earlier life
	l.deaths = append(l.deaths, death{now, p, of, ran})
	since := now - l.c.patience()
	l.holds(!ran || p.busy(since) || of.busy(since) || l.c.faulty(p, of, since), "no false death", "%s declared running node %s dead",
		p.name, of.name)
	l.holds(!ran || !l.c.onlyBrieflyDisturbed(), "brief disturbance", "%s declared %s dead while it could send", p.name, of.name)
}

// values checks what a node reads of another one.
func (l *laws) values(p *process, of string) {
	m, _ := p.node.Member(of)
	for _, key := range l.c.keys {
		see, number := reading{sight{p, of}, key, m.Stamp.Life}, p.read(of, key)
		l.holds(number == 0 || number >= l.read[see], "values go forward",
			"%s read version %d of key %s of %s after version %d", p.name, number, key, of, l.read[see])
		l.read[see] = max(l.read[see], number)
	}
}

// joined checks that a member comes with the value that all nodes publish from their start on.
func (l *laws) joined(p *process, name string) {
	of, recently := l.c.latest(name), l.c.Now()-10*time.Second
	if l.c.settings.Values == 0 || l.c.settings.Memberlist || of == nil || l.twinned(name) || l.c.faulty(nil, nil, recently) ||
		p.busy(recently) && p.started < recently {
		return
	}
	m, _ := p.node.Member(name)
	_, ok := p.node.Value(name, Initial)
	l.holds(ok || !m.State.Live() || l.c.attacker.lies > 0, "values come along", "%s reported the join of %s without its metadata",
		p.name, name)
}

// lost reports whether no way leads from a node to a name any more, and since when.
func (l *laws) lost(p *process, name string) (since time.Duration, lost bool) {
	for _, q := range l.c.lives[name] {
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

// tick checks the laws about time.
func (l *laws) tick() {
	c := l.c
	n := time.Duration(len(c.names))
	c.After(max(time.Second, n*n*2500*time.Nanosecond), l.tick)
	l.divide()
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
			p.justified, p.accepted = c.Now(), c.Now() // it is not checked while it has a later twin
		}
	}
	for _, p := range c.up() {
		for _, name := range gone {
			l.detects(p, name)
		}
		l.quorum(p)
		l.traffic(p)
	}
}

// detects checks for how long a node still lists a member that is lost.
func (l *laws) detects(p *process, name string) {
	since, lost := l.lost(p, name)
	if m, _ := p.node.Member(name); !lost || !m.State.Live() || p.pauses > 0 {
		return
	}
	took := l.c.Now() - max(since, p.hindered, l.news[sight{p, name}])
	l.holds(took <= l.c.patience(), "detection", "%s still lists %s, unreachable for %v; the limit is %v", p.name, name, took, l.c.patience())
}

// divide finds out which nodes can reach each other, also through others, and in one direction at
// least.
func (l *laws) divide() {
	c := l.c
	if !c.cut() {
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

// majority is how many voters a node holds alive that have the same list, and how many there are. Where the network is
// faulty, it may not have heard yet that they have another one.
func (p *process) majority() (alive, all int) {
	c := p.cluster
	deaf := c.faulty(nil, nil, c.Now()-10*time.Second)
	for _, name := range p.voters() {
		if m, _ := p.node.Member(name); m.State.Live() && (deaf || !c.Running(name) || c.laws.twinned(name) || p.runsWith(name)) {
			alive++
		}
	}
	return alive, len(p.voters())
}

func (l *laws) quorum(p *process) {
	now, status := l.c.Now(), p.node.Status()
	if p.counts || l.c.voters.open { // something has happened there, or to the voters
		alive, all := p.majority()
		p.counts = all > 0 && 2*alive <= all && status == types.NODE_STATUS_UP
	}
	if !p.counts || p.pauses > 0 {
		p.justified = now
	}
	l.holds(now-max(p.justified, p.hindered) <= 5*time.Second, "majority", "%s has reported quorum without a majority since %v", p.name,
		p.justified)
	mute := slices.ContainsFunc(l.c.faults, func(f *fault) bool { return f.until == notYet && f.Only == network.Streams && f.Lose >= 1 })
	if status != types.NODE_STATUS_UP || p.pauses > 0 || mute || l.sides != nil || l.c.attacker.lies > 0 || !l.outvoted(p) {
		p.accepted = now
	}
	p.accepted = max(p.accepted, l.c.attacker.replayed) // a replayed ping looks as if the node could be reached
	patience := max(10*l.c.settings.ProbeInterval, 10*time.Second)
	if l.c.settings.Memberlist { // whole tables are compared seldom
		patience += cmp.Or(l.c.settings.PushPullInterval, 30*time.Second)
	}
	l.holds(now-max(p.accepted, p.hindered) <= patience, "one majority",
		"%s has reported quorum since %v, and so does a majority that excludes it", p.name, p.accepted)
	l.holds(status != types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM || p.pauses > 0 ||
		now-max(p.doubts, p.hindered) <= l.c.settings.QuorumTimeout+time.Second,
		"verdict", "%s has been %v since %v", p.name, status, p.doubts)
}

// twinned reports whether two processes have a name, or had until a moment ago.
func (l *laws) twinned(name string) bool {
	return slices.ContainsFunc(l.c.lives[name], func(q *process) bool {
		latest := l.c.latest(name)
		return q != latest && (q.runs() || q.ended > latest.started && q.ended > l.c.Now()-time.Second)
	})
}

// outvoted reports whether more than half of the voters are in quorum, and do not list a node. A voter with a twin may vote
// on both sides.
func (l *laws) outvoted(p *process) bool {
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

// traffic counts the packets of ten periods.
func (l *laws) traffic(p *process) {
	if l.c.Now() < p.counted+10*l.c.settings.ProbeInterval {
		return
	}
	bound := 2*p.got + TrafficBound(l.c.settings, len(l.c.names))
	l.holds(p.sent <= bound || p.busy(p.counted), "traffic", "%s has sent %d packets since %v, and received %d; the limit is %d", p.name,
		p.sent, p.counted, p.got, bound)
	p.sent, p.got, p.counted = 0, 0, l.c.Now()
}

// farewell checks how long a goodbye has taken, also if nobody has heard it.
func (l *laws) farewell(p *process) {
	took, disturbed := l.c.Now()-p.leaving, l.c.faulty(nil, nil, p.leaving)
	for _, q := range l.c.processes {
		disturbed = disturbed || q.busy(p.leaving) || q.ended > p.leaving
	}
	l.holds(!p.agreed || disturbed || l.c.settings.Memberlist || took <= 3*l.c.settings.ProbeTimeout, "farewell",
		"the leave of %s was not acknowledged for %v", p.name, took)
}
