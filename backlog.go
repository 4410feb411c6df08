package nekton

import (
	"time"
)

// A loop is one iteration over Node.Events. It keeps only the members that have changed since it last reported them; for all others, its
// last report is still current. So at most two events are pending per member: Gone, and then Joined.
type loop struct {
	backlog
	isPrompt bool // see attach.PromptEvents
	inMajor  bool
	wake     chan struct{} // capacity 1
}

// A backlog is what a loop has yet to report. The zero value is empty.
type backlog struct {
	waiting []string // the names of the changed members, in order; "" stands for a change of quorum
	changes map[string]change
	pruned  int // the length of waiting after the last call of prune
	longest int // the greatest length of waiting
}

// A map never shrinks, and that of a backlog starts with all members. So an empty backlog keeps its map only if it has had at most
// maxReused entries.
const maxReused = 32

// A change is what a loop needs besides the current state of a member.
type change struct {
	// told is the member as it was last reported. It is nil unless the member was live then.
	told *Member

	// gone is the member as it was when it failed or left. It is nil unless that has happened since the last report.
	gone *Member

	// at is the time of the join that is still to be reported, or else of the latest change.
	at time.Time
}

func (b *backlog) add(was, m *Member, now time.Time) {
	if b.changes == nil {
		b.changes = map[string]change{}
	}
	pending, waits := b.changes[m.Name]
	if !waits {
		b.waiting = append(b.waiting, m.Name)
		b.longest = max(b.longest, len(b.waiting))
	}
	followsJoin := waits && living(*was) && (pending.told == nil || pending.gone != nil)
	if !followsJoin {
		pending.at = now
	}
	if !waits && living(*was) {
		pending.told = was
	}
	if pending.told != nil && !living(*m) {
		pending.gone = m
	}
	b.changes[m.Name] = pending
}

// done takes the first name off the list.
func (b *backlog) done() {
	delete(b.changes, b.waiting[0])
	b.waiting = b.waiting[1:]
	if len(b.waiting) == 0 && b.longest > maxReused {
		*b = backlog{}
	}
}
