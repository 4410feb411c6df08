package shard

// This file takes the keys away from a member on which they all fail, as with a broken disk or a bad version. The fault may instead lie
// with one key, or with something that all members use. So an exclusion requires at least two failing keys, and another member whose keys
// work.

import (
	"time"

	"github.com/nekton-go/nekton/report"
)

const (
	// minFailing is how long all keys of a member must fail before it is excluded. A member whose keys have worked gets its Grace instead, if
	// that is longer, because a shared fault may reach the other members later.
	minFailing = 2 * ttl
	// maxDoublings limits how often the probation doubles. Only giving a member keys shows whether they work, so after each further exclusion
	// the next attempt comes twice as late.
	maxDoublings = 3

	// keysFail is the reason for such an exclusion. Voters recognize it in a roster, so it is the same in all releases.
	keysFail = "all its keys fail, while those of another member work"
)

// An outcome says whether a member's calls work or fail. Members publish the numeric value.
type outcome int

const (
	undecided outcome = iota

	// working means that a call has run for maxAttempt, and that most keys have not failed for seriesGap, which outlasts the backoff of a
	// failing key.
	working

	// failing means that the member calls Serve, has several keys, and each of them has a series of errors.
	failing
)

func (s *sample) outcome() outcome {
	if s.runner == nil {
		return undecided
	}
	own := s.shares[s.self]
	var failed, broken int
	for key, f := range s.failures {
		if !s.list.has(key) || s.view.placement.owner(key).Name != s.self {
			continue
		}
		failed++
		if f.count >= minSeries && s.ownKeyState(key).State != report.KeyRunning {
			broken++
		}
	}
	switch {
	case s.runner.serves && broken > 1 && broken == len(own):
		return failing
	case 2*failed < len(own) && s.hasCallOf(maxAttempt):
		return working
	}
	return undecided
}

// hasCallOf reports whether a call that is still serving its key has run for at least age.
func (s *sample) hasCallOf(age time.Duration) bool {
	return s.runner != nil && s.runner.hasCallSince(s.at.Add(-age))
}

// timeToFail returns the longest time that a call of Serve is expected to run before it fails again. It is zero unless every key of this
// member has failed recently.
func (s *sample) timeToFail() (longest time.Duration) {
	if s.runner == nil || !s.runner.serves {
		return 0
	}
	for _, key := range s.shares[s.self] {
		f, hasFailed := s.failures[key]
		if !hasFailed {
			return 0
		}
		longest = max(longest, f.recursWithin())
	}
	return longest
}

// hasCallSince reports whether a call that began at or before t is still serving its key.
func (r *runner) hasCallSince(t time.Time) bool {
	r.callsMu.RLock()
	defer r.callsMu.RUnlock()
	for _, c := range r.calls {
		if c.began.After(t) {
			continue
		}
		if p, _ := c.state(); p == serving {
			return true
		}
	}
	return false
}

// A keyHistory is the part of a member's record that follows its outcome.
type keyHistory struct {
	// hasWorked says that the member's keys have worked since it was last placed.
	hasWorked bool

	// failing accumulates the time in which the member's keys fail while those of another member work, and runs back down otherwise. The
	// member is broken when it reaches failingLimit.
	failing time.Duration

	// excluded is how long the roster has excluded the member because its keys fail.
	excluded time.Duration

	// exclusions counts such exclusions since the member's keys last worked.
	exclusions int

	// cause is what their failure is attributed to. It is reset when they work.
	cause cause
}

func (j *judge) followOutcomes(v *view) {
	outcomeOf := func(r *record) outcome {
		if !r.isPlaced || r.absent > 0 {
			return undecided
		}
		return v.peers[r.Name].Outcome
	}
	isAnyWorking := j.anyPlaced(func(r *record) bool { return outcomeOf(r) == working })
	for _, r := range j.records {
		r.noteOutcome(outcomeOf(r), isAnyWorking)
		r.keys.noteExclusion(v.Excluded[r.Name] == keysFail)
	}
	j.excuseSharedFailure(v)
	j.limitSharedFailure(isAnyWorking)
	j.retryExcluded(v)
}

func (r *record) noteOutcome(o outcome, isAnyWorking bool) {
	switch {
	case o == working:
		r.keys = keyHistory{hasWorked: true}
	case o == failing && isAnyWorking:
		r.keys.failing = min(r.keys.failing+tick, r.failingLimit())
	default:
		r.keys.failing = max(r.keys.failing-tick, 0)
		r.keys.hasWorked = r.keys.hasWorked && r.isPlaced
	}
}

// noteExclusion advances the time and the count of exclusions. It goes by the roster, so that a voter which has just started agrees with
// the others.
func (h *keyHistory) noteExclusion(isExcluded bool) {
	if !isExcluded {
		h.excluded = 0
		return
	}
	if h.excluded == 0 {
		h.exclusions++
		h.failing = 0
	}
	h.excluded += tick
	if h.excluded >= maxShared {
		h.cause = ownCause
	}
}

func (r *record) failingLimit() time.Duration {
	if r.keys.hasWorked {
		return max(r.grace, minFailing)
	}
	return minFailing
}

// isBroken reports whether the member's keys have failed for too long, or it is still on probation for that.
func (r *record) isBroken() bool {
	if r.keys.excluded > 0 {
		return r.keys.excluded < probation<<min(r.keys.exclusions-1, maxDoublings)
	}
	return r.keys.failing >= r.failingLimit()
}
