package shard

// This file keeps a shared outage, as of a database, from moving all keys to the members that have not noticed it yet. Several broken
// members look the same at first, so only time tells the two apart. The voters stop excusing a member, until its keys work again, in any of
// these cases:
//
//   - Another member's keys have gone on working for maxShared in all, since the failure first reached most members.
//   - The member has already been excluded for maxShared.
//   - The failure stops being shared for long enough that the member is excluded again.

import "time"

// maxShared is for how long a failure can count as shared while the keys of another member work.
const maxShared = 2 * time.Minute

// A cause is what the failure of a member's keys is attributed to. It is unknown again once they work.
type cause int

const (
	unknownCause cause = iota
	sharedCause        // the keys have failed on most members
	ownCause           // the failure has outlasted the time in which it counted as shared, or an exclusion has lasted maxShared
)

// excuseSharedFailure keeps a failure of most members from counting against them, and ends the exclusions that it has caused. The other
// members may just not have noticed it yet. A bad version has never worked, so it does not count however many members run it.
func (j *judge) excuseSharedFailure(v *view) {
	var affected []*record
	var others int
	isOngoing := false
	for name, r := range j.records {
		p, isUp := v.peers[name]
		isFailing := r.isPlaced && p.Outcome == failing
		isAffected := isFailing || v.Excluded[name] == keysFail
		switch {
		case !isUp, isAffected && !p.HasWorked:
		case isAffected && r.keys.cause != ownCause:
			affected = append(affected, r)
			isOngoing = isOngoing || isFailing
		case isAffected, r.isPlaced:
			others++
		}
	}
	if isOngoing && len(affected) > max(others, 1) {
		for _, r := range affected {
			r.keys = keyHistory{hasWorked: true, cause: sharedCause}
		}
	}
}

// limitSharedFailure attributes a shared failure to its members after maxShared. All of them share one timer, which runs until their keys
// work again, so a failure gains no time by spreading slowly. A member that earns an exclusion in between is not excused again, or keys
// would flap while a failure is shared only now and then.
func (j *judge) limitSharedFailure(isAnyWorking bool) {
	if isAnyWorking {
		j.sharedFor += tick
	}
	isPending := false
	for _, r := range j.records {
		switch {
		case r.keys.cause != sharedCause:
		case j.sharedFor >= maxShared, r.keys.failing >= r.failingLimit():
			r.keys.cause = ownCause
		default:
			isPending = true
		}
	}
	if !isPending {
		j.sharedFor = 0
	}
}

// retryExcluded ends the exclusions once the keys have failed on every placed member for a while. No key is lost by that, and the
// excluded members may have been repaired.
func (j *judge) retryExcluded(v *view) {
	j.allFailing += tick
	if j.anyPlaced(func(r *record) bool { return v.peers[r.Name].Outcome != failing }) {
		j.allFailing = 0
	}
	if j.allFailing < defaultGrace {
		return
	}
	for name, r := range j.records {
		if v.peers[name].HasWorked {
			r.keys = keyHistory{hasWorked: true, cause: r.keys.cause}
		}
	}
}
