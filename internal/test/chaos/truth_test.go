package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

const (
	sampleEvery = 250 * time.Millisecond
	longAgo     = -time.Hour
	never       = 1000 * time.Hour
	maxMachines = 19
)

// truth is what has really happened. The invariants derive from it whether their assumptions hold. Times count from the start of the
// run, and each "last" is the latest moment at which something was so. All methods in this file need the world's lock.
type truth struct {
	paths [maxMachines][maxMachines]path

	lastFault    time.Duration // the network had a fault
	lastSplit    time.Duration // two processes had neither a link, nor a third that both reach over UDP
	lastOnlyTCP  time.Duration // UDP was blocked between two processes that had TCP
	lastChurn    time.Duration // a process started or ended
	lastChange   time.Duration // ChangeVoters was under way
	lastDisagree time.Duration // some node did not list exactly the running processes
	lastQuorum   time.Duration // some node had quorum
	lastConflict time.Duration // a stale voter list was in use
	lastExposure time.Duration // conflicting voter lists had no contact
	lastAmnesia  time.Duration // a process ended that was too young to be known to all, or while nodes disagreed

	churns   int        // starts and stops of processes
	changes  int        // calls of ChangeVoters that have begun
	changing int        // and those that are under way
	conflict bool       // a process has started with a stale list, and the lists still differ
	rivals   []*process // that ended during a conflict, which goes on for the nodes that still list them

	forgotten []uint64 // the instance IDs of the processes that an operator has forgotten

	broadcasts []*broadcast
	delivered  int // how many of them were checked for delivery
	requests   []*request
	holders    []*holder
	lastHolder map[string]*holder // by lease

	leasesFullUntil time.Duration // the voters stand for more leases than they can renew
	shardTruth
}

func newTruth() truth {
	t := truth{
		lastFault: longAgo, lastSplit: longAgo, lastChange: longAgo, lastConflict: longAgo, lastExposure: longAgo, lastAmnesia: longAgo,
		lastOnlyTCP: longAgo, lastHolder: map[string]*holder{},
	}
	for i := range t.paths {
		for j := range t.paths[i] {
			t.paths[i][j] = path{lastFault: longAgo, lastTCPFault: longAgo, lastUnlinked: longAgo, lastSilenced: longAgo}
		}
	}
	return t
}

// An observation is what the samples have seen of a process.
type observation struct {
	voters      []string
	votersSince time.Duration
	quorum      bool
	quorumSince time.Duration
	lastRival   time.Duration // another voter list that is at least as long had a majority
	admitted    time.Duration // when all running processes first listed it
	peers       map[*process]*peer
}

// A peer is what one process has had to do with another.
type peer struct {
	met          time.Duration // when it first listed this very process, and was listed by it
	lastUnlisted time.Duration
	lastListed   time.Duration // it listed a process with the name of the other, whatever the other listed
	lastExcused  time.Duration // it listed the other, or did not have to
	contacts     []span        // in which the two were linked, and listed each other
	lastOverdue  time.Duration // when it sent the latest request that got no response in time
}

type span struct{ from, to time.Duration }

func (s span) String() string {
	return fmt.Sprintf("from %.3f to %.3f", s.from.Seconds(), s.to.Seconds())
}

func (p *process) peer(other *process) *peer {
	if p.observed.peers[other] == nil {
		p.observed.peers[other] = &peer{met: never, lastUnlisted: p.w.now(), lastExcused: p.w.now(), lastOverdue: longAgo}
	}
	return p.observed.peers[other]
}

func (w *world) since(t time.Duration) time.Duration { return w.now() - t }

// wasHealthy reports whether the network has been healthy, as docs/reference/guarantees.md defines it, from the given time on.
func (w *world) wasHealthy(from time.Duration) bool { return w.lastFault < from-settling }

func (w *world) noteDisturbances() {
	now := w.now()
	if w.changing > 0 {
		w.lastChange = now
	}
	if w.conflict || len(w.rivals) > 0 {
		w.lastConflict = now
	}
	if slices.ContainsFunc(w.faults, func(f *fault) bool { return f.quality != perfect }) {
		w.lastFault = now
	}
	isRivalClosing := slices.ContainsFunc(w.rivals, func(p *process) bool { return p.machine.isClosing }) // Serve still runs its keys
	if w.lastFault == now && (w.conflict || isRivalClosing) {
		w.lastExposure = now
	}
	w.notePaths()
}

func (w *world) notePaths() {
	now := w.now()
	var group [maxMachines]int // machines between which some traffic can pass have the same number
	for i := range group {
		group[i] = i
	}
	w.eachPath(func(from, to *machine, p *path) {
		linked := w.areLinked(from, to)
		if p.tcp != perfect || p.udp != perfect {
			p.lastFault = now
		}
		if p.tcp != perfect {
			p.lastTCPFault = now
		}
		if p.udp == dead {
			p.lastNoUDP = now
		}
		if !linked {
			p.lastUnlinked = now
		}
		if from.process == nil || to.process == nil {
			return
		}
		if p.udp == dead && p.tcp != dead {
			w.lastOnlyTCP = now
		}
		isRelay := func(m *machine) bool {
			return m.process != nil && m.process.joined && w.hasUDP(from, m) && w.hasUDP(m, to)
		}
		if !linked && !slices.ContainsFunc(w.machines, isRelay) {
			w.lastSplit = now
		}
	})
	w.eachPath(func(from, to *machine, p *path) {
		if !from.hasNode() || !to.hasNode() {
			return
		}
		if a, b := group[from.index], group[to.index]; a != b && min(p.udp, p.tcp) != dead {
			for i := range group {
				if group[i] == b {
					group[i] = a
				}
			}
		}
	})
	w.eachPath(func(from, to *machine, p *path) {
		if group[from.index] == group[to.index] {
			p.lastContact = now
		}
	})
}

// hasNode reports whether a node on the machine answers and relays probes. It still does while Serve hands its keys over.
func (m *machine) hasNode() bool { return m.process != nil || m.isClosing }

// noteStart is called before a process starts. Its list is stale unless all running nodes have it, and keep it.
func (w *world) noteStart(voters []string) {
	w.lastChurn, w.lastDisagree = w.now(), w.now()
	w.churns++
	if w.changing > 0 || slices.ContainsFunc(w.running(), func(p *process) bool { return !slices.Equal(votersOf(p), voters) }) {
		w.conflict, w.lastExposure = true, w.now()
	}
}

func (w *world) noteStop(p *process) {
	if w.since(p.began) < 5*time.Second || w.since(w.lastDisagree) < 5*time.Second && w.lastChurn != w.now() {
		w.lastAmnesia = w.now()
	}
	p.ended, w.lastChurn, w.lastDisagree = w.now(), w.now(), w.now()
	w.churns++
	if w.conflict {
		w.rivals = append(w.rivals, p)
	}
	if p.killed {
		w.holders = slices.DeleteFunc(w.holders, func(h *holder) bool { return h.process == p })
	}
}

// isRunning reports whether a process still runs, and has for the given time.
func (w *world) isRunning(p *process, atLeast time.Duration) bool {
	return p != nil && p.machine.process == p && w.since(p.began) >= atLeast
}

// reachedSince returns since when one running process has listed another, and TCP to it has had no fault.
func (w *world) reachedSince(from, to *process) time.Duration {
	switch {
	case !w.isRunning(from, 0) || !w.isRunning(to, 0):
		return never
	case from == to:
		return from.began
	}
	return max(from.peer(to).met, from.peer(to).lastUnlisted, w.path(from.machine, to.machine).lastTCPFault)
}

// majoritySince returns since when more than half of p's voters have satisfied a condition, given since when each of them has.
func (w *world) majoritySince(p *process, since func(voter *machine) time.Duration) time.Duration {
	var times []time.Duration
	for _, m := range w.machines {
		if slices.Contains(p.observed.voters, m.name) {
			times = append(times, since(m))
		}
	}
	slices.Sort(times)
	return times[len(times)/2]
}

// observe reads the state of all nodes.
func (w *world) observe() {
	now, running, lists := w.now(), w.running(), map[string]bool{}
	for _, p := range running {
		o := &p.observed
		if voters := votersOf(p); !slices.Equal(voters, o.voters) {
			o.voters, o.votersSince = voters, now
		}
		if !p.isOld() && p.current.VoterList().Conflict != nil { // a quiet period follows a conflict too
			o.votersSince = now
		}
		lists[fmt.Sprint(o.voters)] = true
		if !o.quorum {
			o.quorumSince = now
		}
		o.quorum = p.InMajority()
		if o.quorum {
			w.lastQuorum = now
		}
		if !slices.Equal(names(p.Members()), w.runningNames()) {
			w.lastDisagree = now
		}
	}
	w.observePeers(running)
	if w.conflict && (w.lastDisagree == now || w.changing > 0) {
		w.lastExposure = now
	}
	w.conflict = w.conflict && (len(lists) > 1 || w.changing > 0)
	for _, list := range w.majorityLists() {
		for _, p := range running {
			if o := &p.observed; len(list) >= len(o.voters) && !slices.Equal(list, o.voters) {
				o.lastRival = now
			}
		}
	}
	w.rivals = slices.DeleteFunc(w.rivals, func(rival *process) bool {
		return !rival.machine.isClosing && !slices.ContainsFunc(running, func(p *process) bool {
			_, listed := p.Member(rival.machine.name)
			return listed && (rival.machine.process == nil || !p.lists(rival.machine.process))
		})
	})
}

// majorityLists returns the voter lists that more than half of their voters have, including those whose end is not known yet.
func (w *world) majorityLists() (lists [][]string) {
	all := append(w.running(), w.rivals...)
	for _, p := range all {
		list, count := p.observed.voters, 0
		for _, voter := range all {
			if slices.Contains(list, voter.machine.name) && slices.Equal(list, voter.observed.voters) {
				count++
			}
		}
		if 2*count > len(list) && !slices.ContainsFunc(lists, func(other []string) bool { return slices.Equal(list, other) }) {
			lists = append(lists, list)
		}
	}
	return lists
}

// lastStopped returns when a conflict of voter lists last had the right to stop p. On a healthy network, where all nodes know all lists,
// one with a shorter list or without a majority has none.
func (w *world) lastStopped(p *process) time.Duration {
	if w.wasHealthy(w.now()) {
		return min(w.lastConflict, p.observed.lastRival)
	}
	return w.lastConflict
}

func (w *world) observePeers(running []*process) {
	now := w.now()
	for i, a := range running {
		for _, b := range running[:i] {
			ab, ba := a.peer(b), b.peer(a)
			if !a.lists(b) || !b.lists(a) {
				ab.lastUnlisted, ba.lastUnlisted = now, now
				continue
			}
			ab.met, ba.met = min(ab.met, now), min(ba.met, now)
			from := max(ab.met, ab.lastUnlisted, ba.lastUnlisted, w.path(a.machine, b.machine).lastUnlinked)
			if last := len(ab.contacts) - 1; last >= 0 && ab.contacts[last].from == from {
				ab.contacts[last].to = now
			} else if from < now {
				ab.contacts = append(ab.contacts, span{from, now})
			}
			ba.contacts = ab.contacts
		}
	}
	for _, p := range running {
		isStranger := func(other *process) bool {
			return other != p && other.peer(p).lastUnlisted == now && other.peer(p).met != now
		}
		if p.observed.admitted == never && len(running) > 1 && !slices.ContainsFunc(running, isStranger) {
			p.observed.admitted = now
		}
	}
}

// lists reports whether p lists the other process, and not just an earlier one of the same name.
func (p *process) lists(other *process) bool {
	m, listed := p.Member(other.machine.name)
	isNew := m.State == nekton.Alive && m.Since.Sub(p.w.began) >= other.began
	return listed && (p == other || p.isOld() || isNew || p.peer(other).met != never)
}

func (w *world) runningNames() []string {
	return namesOf(slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.process == nil }))
}

func names(members []nekton.Member) (list []string) {
	for _, m := range members {
		list = append(list, m.Name)
	}
	return list
}
