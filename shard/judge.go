package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	forgetAfter = 10 * time.Minute // how long an absent member's record is kept; longer than the restart backoff of Kubernetes
	maxSettle   = 5 * time.Second  // how long the wanted members must stay the same before keys move; less with a short Grace
	maxDefer    = 3                // a stream of changes defers a move by at most so many settling times
)

// A verdict is what the next roster should say about the members.
type verdict struct {
	basis    int64 // the number of the roster that it follows
	members  []Member
	excluded map[string]string
}

// A judge decides which members own keys, by the table of [ownsKeys]. It does no I/O, and counts time in ticks, so a pause of the voter
// is not held against any member. Safety does not depend on it.
type judge struct {
	grace   time.Duration
	records map[string]*record
	basis   int64

	current, wanted  []Member
	stable, deferred time.Duration // for how long wanted has been the same, and has differed from the same current members
}

func newJudge(grace time.Duration) *judge { return &judge{grace: grace, records: map[string]*record{}} }

// observe advances the judge by a tick.
func (j *judge) observe(v *view, seen checkIns) *verdict {
	j.enroll(v)
	for _, r := range j.records {
		r.examine(v, seen, j.grace)
	}
	isCommon := j.isMostlyFaulty() || j.areMostPlacedFaulty()
	for _, r := range j.records {
		r.charge(isCommon)
	}
	next := j.decide(v)
	maps.DeleteFunc(j.records, func(_ string, r *record) bool { return r.isDraining || !r.isPlaced && r.absent >= forgetAfter })

	settle := j.settlingTime(v)
	if !j.isSettled(v.Members, next.members, settle) {
		return &verdict{basis: v.Number, members: v.Members, excluded: v.Excluded}
	}
	// A crash loop under ever new names always has a member that has just started.
	next.members = slices.DeleteFunc(slices.Clone(next.members), func(m Member) bool {
		r := j.records[m.Name]
		return !r.isPlaced && r.present < settle
	})
	return next
}

// enroll adds the records that are missing. A voter that has just started takes over the exclusions of the first roster that it sees.
func (j *judge) enroll(v *view) {
	add := func(m Member) *record {
		if j.records[m.Name] == nil {
			j.records[m.Name] = &record{Member: m}
		}
		return j.records[m.Name]
	}
	for _, m := range v.Members {
		add(m)
	}
	for name, p := range v.peers {
		if p.Term.Tenure != 0 {
			m := Member{Name: name, Zone: p.Zone, Weight: max(p.Weight, 1)}
			add(m).Member = m
		}
	}
	if j.basis == 0 {
		for name := range v.Excluded {
			add(Member{Name: name}).downtime = j.grace
		}
	}
	j.basis = v.Number
}

// count returns the number of members that have one of the standings.
func (j *judge) count(standings ...standing) (n int) {
	for _, r := range j.records {
		if slices.Contains(standings, r.standing(j.grace)) {
			n++
		}
	}
	return n
}

func (j *judge) isMostlyFaulty() bool { return j.count(ailing, unfit) > j.count(healthy) }

func (j *judge) areMostPlacedFaulty() bool {
	var faulty, others int
	for _, r := range j.records {
		switch {
		case !r.isPlaced:
		case r.fault != "":
			faulty++
		default:
			others++
		}
	}
	return faulty > others
}

func (j *judge) situation() situation {
	group := situation{isMostlyFaulty: j.isMostlyFaulty(), hasNoHealthy: j.count(healthy, away) == 0}
	for _, r := range j.records {
		s := r.standing(j.grace)
		mayLoseKeys := r.isPlaced && (s == gone || s == unfit)
		if mayLoseKeys && !ownsKeys(s, group) {
			group.isFailingOver = true
		}
	}
	return group
}

// decide applies the table to every member. Those that have lost their keys through a fault are the excluded ones.
func (j *judge) decide(v *view) *verdict {
	next := &verdict{basis: v.Number, excluded: map[string]string{}}
	group := j.situation()
	for name, r := range j.records {
		switch {
		case ownsKeys(r.standing(j.grace), group):
			r.reason = ""
			next.members = append(next.members, r.Member)
		case r.isDraining:
		case r.isStopped && r.downtime < j.grace:
		case r.isPlaced || v.Excluded[name] != "":
			r.reason = cmp.Or(v.Excluded[name], r.reason, r.fault, "it has been down repeatedly")
			next.excluded[name] = r.reason
		}
	}
	slices.SortFunc(next.members, byName)
	return next
}

// settlingTime is how long the wanted members must stay the same. The first members wait in full, or the quickest would get all keys.
func (j *judge) settlingTime(v *view) time.Duration {
	if len(v.Members) == 0 {
		return maxSettle
	}
	return min(j.grace/maxOutages, maxSettle)
}

// isSettled reports whether the wanted members should replace the current ones now.
func (j *judge) isSettled(current, wanted []Member, settle time.Duration) bool {
	j.stable += tick
	j.deferred += tick
	if !slices.Equal(wanted, j.wanted) {
		j.wanted = wanted
		j.stable = tick
	}
	isSame := slices.Equal(wanted, current)
	if isSame || !slices.Equal(current, j.current) {
		j.current = current
		j.deferred = 0
	}
	return isSame || j.stable >= settle || j.deferred >= maxDefer*settle
}
