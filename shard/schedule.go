package shard

import (
	"slices"
	"time"
)

const (
	// maxSettle is how long the wanted members must stay the same before keys move. A short Grace shortens it.
	maxSettle = 5 * time.Second

	// handoverSettle replaces maxSettle while a member is leaving, since its process waits for the move.
	handoverSettle = time.Second

	// maxDefer is the number of settling times by which a stream of changes can defer a move at most.
	maxDefer = 3
)

// settling is the part of a judge that decides when the wanted members replace the current ones.
type settling struct {
	current, wanted []Member
	stable          time.Duration // how long wanted has been the same
	deferred        time.Duration // how long wanted has differed from the same current members
}

// schedule returns the part of the wanted verdict that is due.
//
//	change                                  is due
//	a member in Serve has failed            at once
//	any other                               when the wanted members have settled
//	the same, while a crash blocks starts   when that is over, if a member is in Serve: the keys would stop, and could not start
func (j *judge) schedule(v *view, wanted *verdict) *verdict {
	settle := j.settlingTime(v)
	isSettled := j.advance(v.Members, wanted.members, settle)
	if isSettled && !j.shouldAwaitExpiry(v) {
		// New members must have settled individually too, because a crash loop under ever new names always has a member that has just started.
		members := j.without(wanted.members, func(r *record) bool { return !r.isPlaced && r.present < settle })
		if len(members) > 0 || j.count(leaving) == 0 {
			return &verdict{basis: v.Number, members: members, excluded: wanted.excluded}
		}
	}
	return j.failOver(v, wanted)
}

// failOver returns a verdict with the current members. If a member in Serve has failed, the verdict leaves out all members that have
// failed.
func (j *judge) failOver(v *view, wanted *verdict) *verdict {
	hasFailed := func(r *record) bool {
		_, isWanted := slices.BinarySearchFunc(wanted.members, r.Member, byName)
		isHandingOver := r.isDraining && r.absent == 0
		return !isWanted && !isHandingOver
	}
	if !j.anyPlaced(func(r *record) bool { return r.policy.Serves && hasFailed(r) }) {
		return &verdict{basis: v.Number, members: v.Members, excluded: v.Excluded}
	}
	survivors := j.without(v.Members, hasFailed)
	if len(survivors) == 0 {
		return wanted
	}
	return &verdict{basis: v.Number, members: survivors, excluded: wanted.excluded}
}

// shouldAwaitExpiry reports whether moves should wait until a session that has crashed is no longer listed.
func (j *judge) shouldAwaitExpiry(v *view) bool {
	if !v.listsDeadSession() || j.deferred >= maxDefer*maxSettle {
		return false
	}
	return j.anyPlaced(func(r *record) bool { return r.policy.Serves })
}

// settlingTime is how long the wanted members must stay the same. The first members wait in full, or the quickest would get all keys.
func (j *judge) settlingTime(v *view) time.Duration {
	if j.isSingleProcess {
		return 0
	}
	settle := maxSettle
	if j.count(leaving) > 0 {
		settle = handoverSettle
	}
	for _, m := range v.Members {
		settle = min(settle, j.records[m.Name].grace/maxOutages)
	}
	return settle
}

// advance adds a tick, and reports whether the wanted members have settled.
func (s *settling) advance(current, wanted []Member, settle time.Duration) bool {
	s.stable += tick
	s.deferred += tick
	if !slices.Equal(wanted, s.wanted) {
		s.wanted = wanted
		s.stable = tick
	}
	isSame := slices.Equal(wanted, current)
	if isSame || !slices.Equal(current, s.current) {
		s.current = current
		s.deferred = 0
	}
	hasWaited := s.stable >= settle || s.deferred >= maxDefer*settle
	return isSame || hasWaited
}

func (j *judge) without(members []Member, isLeftOut func(*record) bool) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return isLeftOut(j.records[m.Name]) })
}

func (j *judge) anyPlaced(matches func(*record) bool) bool {
	for _, r := range j.records {
		if r.isPlaced && matches(r) {
			return true
		}
	}
	return false
}
