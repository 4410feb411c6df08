package voters

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// losers tracks the shorter lists that have a quorum beside ours. Their nodes see ours as a rival and stop, so this node keeps its quorum.
// It only has to know when their voters have stopped renewing leases, because its quiet period counts from then.
type losers struct {
	loser        []string // one of those lists, or nil
	losersStopAt time.Duration
	yielders     map[string]yielder // the voters of those lists, by name, while this node's list has a quorum
	outranked    []string           // see IsOutranked; sorted
}

// A yielder is one process of a loser's voter.
type yielder struct {
	life    member.Life
	version Version
	isGone  bool          // the process was declared failed, or has left
	heardAt time.Duration // the time of its latest answer
}

func (y yielder) is(p peer) bool { return !y.isGone && y.life == p.life && y.version == p.version }

const (
	// noticeTime is how much later than this node a loser's voter may see both quorums.
	noticeTime = time.Second
	// QuietPeriod is how long a voter that has just started takes no part in acquisitions. It equals lease.MaxTerm.
	QuietPeriod = 10 * time.Second
)

// Loser returns a shorter list that has a quorum too, and stops for ours, or nil.
func (v *Voting) Loser() []string {
	if len(v.outranked) == 0 { // the shorter list is only a step of ChangeVoters
		return nil
	}
	return v.loser
}

// IsOutranked reports whether a member has a losing list, or a different list whose names have not arrived yet, while ours has a quorum.
func (v *Voting) IsOutranked(name string) bool {
	_, found := slices.BinarySearch(v.outranked, name)
	return found
}

// followLosers takes the hashes of the lists that lose now. It reports whether there are calls to make.
func (v *Voting) followLosers(now time.Duration, view member.View, losing []uint64) (hasCalls bool) {
	if len(losing) == 0 && v.rival == nil {
		v.losersStopAt = min(v.losersStopAt, now)
	}
	if len(v.yielders) > 0 && !v.hasQuorum(view, v.version.Hash, v.list) {
		clear(v.yielders) // the losers may resume
	}
	var met []string
	v.loser = nil
	for _, hash := range losing {
		v.loser = v.lists[hash]
		for _, name := range v.loser {
			m := view.Get(name)
			if p := v.peerOf(&m); m.State.Live() && p.version.Hash == hash && !v.yielders[name].is(p) {
				v.addYielder(now, name, p)
				met = append(met, name)
			}
		}
	}
	v.setOutranked(v.findOutranked(now, view, losing))
	if len(met) == 0 || !v.wasVoter {
		return false
	}
	// The new yielders get this node's list, because they may be unable to open the connection that would fetch it.
	v.rounds = append(v.rounds, &round{state: (&proposal{kind: kindQuery, names: v.list}).entry(), announces: true, pending: met})
	return true
}

// addYielder gives a loser's voter time to stop (K3), unless it has only just restarted and so has granted nothing (K4).
func (v *Voting) addYielder(now time.Duration, name string, p peer) {
	previous, known := v.yielders[name]
	isQuiet := known && previous.life != p.life && now+noticeTime < previous.heardAt+QuietPeriod
	if !isQuiet {
		v.losersStopAt = now + noticeTime + settleTime
	}
	v.yielders[name] = yielder{life: p.life, version: p.version, heardAt: p.announcedAt}
}

// noteYielder records that a member's process is still running.
func (v *Voting) noteYielder(now time.Duration, name string, p peer) {
	if y, ok := v.yielders[name]; ok && y.is(p) {
		y.heardAt = now
		v.yielders[name] = y
	}
}

func (v *Voting) findOutranked(now time.Duration, view member.View, losing []uint64) (names []string) {
	if len(losing) == 0 && !v.listsMissing {
		return nil
	}
	if v.rival != nil || !v.hasQuorum(view, v.version.Hash, v.list) {
		return nil // only a list that keeps its quorum outranks another
	}
	for m := range view.All() {
		if !m.State.Live() || now < v.DissentsAt(&m) || !v.isListCurrent(&m) {
			continue
		}
		if v.mayHaveFollowed(&m) {
			continue
		}
		if hash := v.peerOf(&m).version.Hash; v.lists[hash] == nil || slices.Contains(losing, hash) {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// mayHaveFollowed reports whether a member was live during the Change that gave this node its list, and has announced no list since.
// A Change calls all live members, but their announcements do not cross a broken link. So the list that this node knows is out of date.
func (v *Voting) mayHaveFollowed(m *member.Member) bool {
	return max(m.Added, v.peerOf(m).announcedAt) < v.followedAt
}

func (v *Voting) setOutranked(names []string) {
	if !slices.Equal(names, v.outranked) {
		v.out.Rejudged = slices.Concat(v.out.Rejudged, v.outranked, names)
		v.outranked = names
	}
}
