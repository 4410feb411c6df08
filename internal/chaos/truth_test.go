//go:build go1.25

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
)

// truth is what has really happened. The invariants derive from it whether their assumptions hold. Times count from the start of the
// run, and each "last" is the latest moment at which something was so. All methods in this file need the world's lock.
type truth struct {
	lastFault    time.Duration                 // the network had a fault
	lastLoss     time.Duration                 // it lost packets or broke connections
	lastApart    map[[2]*machine]time.Duration // it separated these two
	lastContact  map[[2]*machine]time.Duration // both ran, and could reach each other
	lastOld      time.Duration                 // a process of the old release ran
	lastChurn    time.Duration                 // a process started or ended
	lastChange   time.Duration                 // ChangeVoters was under way
	lastDisagree time.Duration                 // some node did not list exactly the running processes
	lastQuorum   time.Duration                 // some node had quorum
	lastConflict time.Duration                 // a stale voter list was in use
	lastExposure time.Duration                 // conflicting voter lists had no contact
	lastAmnesia  time.Duration                 // a process ended that was too young to be known to all, or while nodes disagreed

	changing int  // calls of ChangeVoters that are under way
	conflict bool // a process has started with a stale list, and the lists still differ

	rivals []*process // that ended during a conflict, which goes on for the nodes that still list them

	broadcasts []*broadcast
	delivered  int // how many of them were checked for delivery
	requests   []*request
	holders    []*holder
	lastHolder map[string]*holder // by lease
}

func newTruth() truth {
	return truth{
		lastFault: longAgo, lastLoss: longAgo, lastChange: longAgo, lastConflict: longAgo, lastExposure: longAgo, lastAmnesia: longAgo,
		lastOld: longAgo, lastApart: map[[2]*machine]time.Duration{}, lastContact: map[[2]*machine]time.Duration{},
		lastHolder: map[string]*holder{},
	}
}

// An observation is what the last sample saw of a process.
type observation struct {
	voters      []string
	votersSince time.Duration
	quorum      bool
}

func (w *world) since(t time.Duration) time.Duration { return w.now() - t }

func (w *world) noteDisturbances() {
	now := w.now()
	if w.changing > 0 {
		w.lastChange = now
	}
	if w.conflict || len(w.rivals) > 0 {
		w.lastConflict = now
	}
	if slices.ContainsFunc(w.running(), (*process).isOld) {
		w.lastOld = now
	}
	if w.faults.lossy() {
		w.lastLoss = now
	}
	if w.faults.any() {
		w.lastFault = now
	}
	if w.faults.any() && w.conflict {
		w.lastExposure = now
	}
	for _, a := range w.machines {
		for _, b := range w.machines {
			if !w.faults.connects(a, b) {
				w.lastApart[[2]*machine{a, b}] = now
			} else if a.process != nil && b.process != nil {
				w.lastContact[[2]*machine{a, b}] = now
			}
		}
	}
}

// noteStart is called before a process starts. Its list is stale unless all running nodes have it, and keep it.
func (w *world) noteStart(voters []string) {
	w.lastChurn, w.lastDisagree = w.now(), w.now()
	if w.changing > 0 || slices.ContainsFunc(w.running(), func(p *process) bool { return !slices.Equal(votersOf(p), voters) }) {
		w.conflict, w.lastExposure = true, w.now()
	}
}

func (w *world) noteStop(p *process) {
	if w.since(p.began) < 5*time.Second || w.since(w.lastDisagree) < 5*time.Second && w.lastChurn != w.now() {
		w.lastAmnesia = w.now()
	}
	w.lastChurn, w.lastDisagree = w.now(), w.now()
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

// wereConnected reports whether two processes have run, with a faultless link between them, for the given time.
func (w *world) wereConnected(a, b *process, atLeast time.Duration) bool {
	return w.isRunning(a, atLeast) && w.isRunning(b, atLeast) && w.since(w.lastLoss) >= atLeast &&
		w.since(w.lastApart[[2]*machine{a.machine, b.machine}]) >= atLeast
}

// isMajority reports whether more than half of p's voters satisfy a condition.
func (w *world) isMajority(p *process, satisfies func(voter *machine) bool) bool {
	count := 0
	for _, m := range w.machines {
		if slices.Contains(p.observed.voters, m.name) && satisfies(m) {
			count++
		}
	}
	return 2*count > len(p.observed.voters)
}

// observe reads the state of all nodes.
func (w *world) observe() {
	now, running, lists := w.now(), w.running(), map[string]bool{}
	for _, p := range running {
		o := &p.observed
		if voters := votersOf(p); !slices.Equal(voters, o.voters) {
			o.voters, o.votersSince = voters, now
		}
		lists[fmt.Sprint(o.voters)] = true
		o.quorum = p.InMajority()
		if o.quorum {
			w.lastQuorum = now
		}
		if !slices.Equal(names(p.Members()), w.runningNames()) {
			w.lastDisagree = now
		}
	}
	if w.conflict && (w.lastDisagree == now || w.changing > 0) {
		w.lastExposure = now
	}
	w.conflict = w.conflict && (len(lists) > 1 || w.changing > 0)
	w.rivals = slices.DeleteFunc(w.rivals, func(rival *process) bool {
		return rival.machine.process != nil && w.lastDisagree != now || !slices.ContainsFunc(running, func(p *process) bool {
			_, listed := p.Member(rival.machine.name)
			return listed
		})
	})
}

func (w *world) runningNames() (list []string) {
	for _, p := range w.running() {
		list = append(list, p.machine.name)
	}
	return list
}

func names(members []nekton.Member) (list []string) {
	for _, m := range members {
		list = append(list, m.Name)
	}
	return list
}
