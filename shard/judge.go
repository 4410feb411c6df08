package shard

import (
	"cmp"
	"slices"
	"time"
)

const (
	probation   = 2 * time.Minute  // how long a member must be well for its downtime to be forgotten
	forgetAfter = 10 * time.Minute // how long an absent member's record is kept; longer than the restart backoff of Kubernetes
	maxOutages  = 6                // an outage costs at least Grace/maxOutages, so that a loop of quick restarts adds up too
	maxSettle   = 5 * time.Second  // how long the wanted members must stay the same before keys move; less with a short Grace
)

// A verdict is what the next roster should say about the members.
type verdict struct {
	basis    int64 // the number of the roster that it follows
	members  []Member
	excluded map[string]string
}

// A judge decides which members own keys. It does no I/O, and counts time in ticks, so a pause of the voter is not held against anybody.
// Safety does not depend on it.
type judge struct {
	grace   time.Duration
	records map[string]*record
	basis   int64

	current, wanted  []Member
	stable, deferred time.Duration // for how long wanted has been the same, and has differed from the same current members
}

// A record is a member's recent history.
type record struct {
	Member
	isPlaced bool          // the roster has it among its members
	admitted term          // its latest tenure that a roster has admitted
	fault    string        // what is wrong with it now, or empty
	reason   string        // the fault that has cost it the keys, or empty
	absent   time.Duration // for how long it has been unable to run keys
	downtime time.Duration // the sum of its faults since it was last well for the probation
	well     time.Duration
}

func newJudge(grace time.Duration) *judge { return &judge{grace: grace, records: map[string]*record{}} }

// observe advances the judge by a tick.
func (j *judge) observe(v *view) *verdict {
	j.enroll(v)
	var placed, placedFaulty, present, presentFaulty int
	for name, r := range j.records {
		j.examine(r, v)
		placed, placedFaulty = placed+count(r.isPlaced), placedFaulty+count(r.isPlaced && r.fault != "")
		isPresent := r.absent == 0 && !v.peers[name].Draining
		present, presentFaulty = present+count(isPresent), presentFaulty+count(isPresent && (r.fault != "" || r.downtime >= j.grace))
	}
	isWaived := 2*presentFaulty > present // the few that are left would get all keys
	isCommon := isWaived || 2*placedFaulty > placed
	next := &verdict{basis: v.Number, excluded: map[string]string{}}
	for name, r := range j.records {
		r.charge(isCommon)
		switch isOut := r.absent >= j.grace || r.downtime >= j.grace && !(isWaived && r.absent == 0); {
		case v.peers[name].Draining || !r.isPlaced && r.absent >= forgetAfter:
			delete(j.records, name)
		case isOut && (r.isPlaced || v.Excluded[name] != ""):
			r.reason = cmp.Or(v.Excluded[name], r.reason, r.fault, "it has been down repeatedly")
			next.excluded[name] = r.reason
		case !isOut && (r.isPlaced || r.fault == "" || isWaived && r.absent == 0):
			r.reason, next.members = "", append(next.members, r.Member)
		}
	}
	slices.SortFunc(next.members, byName)
	if !j.isSettled(v.Members, next.members) {
		next.members, next.excluded = v.Members, v.Excluded
	}
	return next
}

// enroll adds the records that are missing. A voter that has just started takes over the exclusions of the first roster that it sees.
func (j *judge) enroll(v *view) {
	add := func(m Member) *record {
		j.records[m.Name] = cmp.Or(j.records[m.Name], &record{Member: m})
		return j.records[m.Name]
	}
	for _, m := range v.Members {
		add(m)
	}
	for name, p := range v.peers {
		if m := (Member{Name: name, Zone: p.Zone, Weight: max(p.Weight, 1)}); p.Term.Tenure != 0 {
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

// examine finds a member's current fault. It ignores suspicions, because a member that loses packets suspects healthy ones.
func (j *judge) examine(r *record, v *view) {
	p, isPlaced := v.peers[r.Name], v.placement.has(r.Name)
	if isPlaced && !r.isPlaced {
		r.downtime = 0 // the coordinator has ended its probation, which may have begun later on this voter
	}
	r.isPlaced = isPlaced
	_, isAdmitted := v.admission(p.Term)
	if isAdmitted {
		r.admitted = p.Term
	}
	if isSilent := r.admitted == p.Term && !isAdmitted; p.Term.Tenure == 0 || isSilent {
		r.fault, r.absent = "it is down, or cut off from the voters", r.absent+tick
		return
	}
	if r.absent > 0 && r.downtime > 0 {
		r.downtime += max(0, j.grace/maxOutages-r.absent)
	}
	r.fault, r.absent = "", 0
	if p.problem != "" {
		r.fault = "its Check fails: " + p.problem
	} else if p.Lossy {
		r.fault = "it misses most acks: packet loss or overload"
	}
}

// charge adds a tick to a member's downtime or to its probation.
func (r *record) charge(isCommon bool) {
	if r.fault == "" || isCommon {
		if r.well += tick; r.well >= probation {
			r.downtime = 0
		}
		return
	}
	if r.well = 0; r.isPlaced {
		r.downtime += tick
	}
}

// isSettled reports whether the wanted members should replace the current ones now. A stream of changes defers that only three times.
func (j *judge) isSettled(current, wanted []Member) bool {
	j.stable, j.deferred = j.stable+tick, j.deferred+tick
	if !slices.Equal(wanted, j.wanted) {
		j.wanted, j.stable = wanted, tick
	}
	isSame := slices.Equal(wanted, current)
	if isSame || !slices.Equal(current, j.current) {
		j.current, j.deferred = current, 0
	}
	settle := min(j.grace/maxOutages, maxSettle)
	return isSame || len(current) == 0 || j.stable >= settle || j.deferred >= 3*settle
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
