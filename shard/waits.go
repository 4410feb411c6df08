package shard

// This file finds out why keys do not run. A node examines its own keys one by one. For the keys of another member, it checks only whether
// that member is available.

import (
	"fmt"
	"maps"
	"slices"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
)

func keyWaits(key string) condition { return condition{kind: "key", name: key} }

// ownerIsMissing returns the condition that an owner is unavailable. The name is empty if there is no owner at all.
func ownerIsMissing(name string) condition { return condition{kind: "owner", name: name} }

func (s *sample) newWait(c condition, cause, name, detail string) *report.Wait {
	age := s.age(c)
	return &report.Wait{Cause: cause, Member: name, Detail: detail, For: age, Overdue: age >= overdueAfter}
}

func (s *sample) checkOwners() {
	owners := s.view.placement.members
	if len(owners) == 0 {
		owners = []Member{{}}
	}
	for _, owner := range owners {
		if w := s.waitForOwner(owner); w != nil {
			s.hold(ownerIsMissing(owner.Name))
			s.add(*w, s.shares[owner.Name]...)
		} else if owner.Name == s.self {
			s.checkOwnKeys()
		}
	}
}

// waitForOwner returns why none of a member's keys run, or nil. The zero Member stands for an empty placement.
func (s *sample) waitForOwner(owner Member) *report.Wait {
	cause := report.OwnerUnavailable
	var detail string
	switch {
	case owner.Name == "":
		cause = report.NoOwner
		detail = s.whyNoOwner()
	case owner.Down && len(s.shares[owner.Name]) > 0:
		detail = s.whyUnavailable(owner.Name)
	}
	if detail == "" {
		return nil
	}
	return s.newWait(ownerIsMissing(owner.Name), cause, owner.Name, detail)
}

// whyNoOwner explains an empty placement. The result is empty if this node knows of no work that is left undone.
func (s *sample) whyNoOwner() string {
	wantsKeys := s.offers() && !s.own.Draining
	switch {
	case !wantsKeys && s.lastOwner != "":
		return "the last owner, " + s.lastOwner + ", has failed"
	case !wantsKeys:
		return ""
	case s.list == nil:
		return s.self + " has not called SetKeys"
	case len(s.keys()) == 0:
		return ""
	case s.failedRun != nil:
		return "Run on " + s.self + " has ended with " + s.failedRun.text
	case s.own.Term.Tenure == 0:
		return s.self + " cannot check in with a quorum of voters"
	}
	return "the voters have not placed any member yet; a new group starts after about 11 s"
}

// whyUnavailable explains why a placed member is down. The result is empty if this node cannot tell whether it is.
func (s *sample) whyUnavailable(name string) string {
	p, isInGroup := s.view.peers[name]
	switch {
	case name == s.self && s.failedRun != nil:
		return "its Run has ended with " + s.failedRun.text
	case name != s.self && !s.group.node.InMajority():
		return ""
	case !isInGroup || p.isSuspect:
		return "it is down, or has left the group"
	case p.Term.Session == 0:
		return "it is not in Serve or Run, or has not called SetKeys"
	case len(p.Busy) > 0:
		return "it has canceled its calls, and not all have returned"
	case p.Term.Tenure == 0:
		return "it cannot check in with a quorum of voters"
	}
	return "the voters have not admitted it"
}

func (s *sample) checkOwnKeys() {
	if s.hasStartedAll() && len(s.failures) == 0 { // the usual case takes no time per key
		s.running = s.stats.Running
		return
	}
	for _, key := range s.shares[s.self] {
		state := s.ownKeyState(key)
		if state.State == report.KeyRunning {
			s.running++
			continue
		}
		s.hold(keyWaits(key))
		if state.Wait != nil {
			s.add(*state.Wait, key)
		}
	}
}

func (s *sample) hasStartedAll() bool {
	isUpToDate := s.list != nil && s.own.List == s.list.hash && s.own.Seen == s.view.Number
	return isUpToDate && s.stats.Running == s.stats.Owned
}

// ownKeyState returns the state of a key that this node owns, while it is available.
func (s *sample) ownKeyState(key string) report.KeyState {
	state := report.KeyState{State: report.KeyWaiting, Owner: s.self}
	c := s.group.findCall(key)
	callPhase := ended
	if c != nil {
		callPhase, _ = c.state()
	}
	f, hasFailed := s.failures[key]
	hasRecovered := !hasFailed || callPhase == serving && f.isOutlasted(s.at.Sub(c.began))
	switch {
	case callPhase == serving && hasRecovered:
		state.State = report.KeyRunning
		state.Token = c.token
	case callPhase == stopping:
		state.Wait = s.waitForCall(key, c)
	case hasFailed:
		state.Wait = f.wait(s.self, s.at)
	default:
		state.Wait = s.waitForOthers(key)
	}
	return state
}

func (s *sample) waitForCall(key string, c *call) *report.Wait {
	detail := "its context has been canceled"
	if c.hasRequests() {
		detail = "a request in Do is still in progress"
	}
	return s.newWait(keyWaits(key), report.StuckCall, s.self, detail)
}

// waitForOthers returns nil if no other member keeps a key from starting.
func (s *sample) waitForOthers(key string) *report.Wait {
	switch holder := s.holders[uint32(member.Hash(key))]; {
	case holder != "":
		return s.newWait(keyWaits(key), report.StuckCall, holder, "")
	case s.laggard != "":
		return s.newWait(keyWaits(key), report.StartsBlocked, s.laggard, "")
	}
	return nil
}

// checkMovedKeys finds the calls on this node for which other members wait.
func (s *sample) checkMovedKeys() {
	if s.runner == nil || len(s.own.Busy) == 0 {
		return
	}
	calls := s.runner.stoppingCalls()
	for _, key := range slices.Sorted(maps.Keys(calls)) {
		owner := s.view.placement.owner(key).Name
		hasMoved := owner != "" && owner != s.self
		if hasMoved && s.list.has(key) {
			s.hold(keyWaits(key))
			s.add(*s.waitForCall(key, calls[key]), key)
		}
	}
}

// checkFailedRuns finds the keys that have kept ending Run here. If the application calls Run in a loop, such a key moves from member to
// member, and no other wait lasts.
func (s *sample) checkFailedRuns() {
	if s.own.Serves || s.list == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(s.failures)) {
		owner := s.view.placement.owner(key)
		isChecked := owner.Name == s.self && !owner.Down // checkOwnKeys has covered the key
		f := s.failures[key]
		w := f.wait(s.self, f.last)
		if w.Overdue && !isChecked && s.list.has(key) {
			s.add(*w, key)
		}
	}
}

// checkLists reports a wait if a key list other than this node's is at least as common among the placed members. The time counts anew
// whenever the list changes or a placed member is replaced, because lists differ throughout a rollout, and may always differ if they change
// often. Nothing is wrong if each member lists only keys that it owns.
func (s *sample) checkLists() {
	if s.own.List == 0 || !s.view.placement.has(s.self) {
		return
	}
	c := condition{kind: "list", version: s.own.List}
	holders := map[uint64]int{}
	var rival string // a member with the most common other list
	var rivals int
	allOwnTheirLists := true
	for _, m := range s.view.Members {
		p := s.view.peers[m.Name]
		c.version ^= p.Term.Session
		allOwnTheirLists = allOwnTheirLists && p.OwnsList
		holders[p.List]++
		differs := p.List != 0 && p.List != s.own.List
		if differs && holders[p.List] > rivals {
			rival = m.Name
			rivals = holders[p.List]
		}
	}
	if rivals == 0 || rivals < holders[s.own.List] || allOwnTheirLists {
		return
	}
	s.hold(c)
	age := s.age(c)
	detail := fmt.Sprintf("it differs from that of %s, and its length is %d", rival, len(s.keys()))
	s.add(report.Wait{Cause: report.ListsDiffer, Member: s.self, Detail: detail, For: age, Overdue: age >= listsOverdueAfter})
}

func (s *sample) ownsWholeList() bool { return s.list != nil && len(s.shares[s.self]) == len(s.keys()) }

// checkVoters finds the live voters that have not joined the group.
func (s *sample) checkVoters() {
	if !s.offers() {
		return
	}
	alive, _ := s.group.node.Voters()
	for _, name := range alive {
		if _, hasJoined := s.view.peers[name]; hasJoined {
			continue
		}
		c := condition{kind: "voter", name: name}
		s.hold(c)
		if s.age(c) >= overdueAfter {
			s.absentVoters = append(s.absentVoters, name)
		}
	}
}

// checkPeers times the overdue waits of other members, so that the alert works even if only the agents export metrics.
func (s *sample) checkPeers() {
	for name, p := range s.view.peers {
		if p.Overdue && name != s.self {
			c := condition{kind: "peer", name: name}
			s.hold(c)
			s.overdueElsewhere = max(s.overdueElsewhere, overdueAfter+s.age(c))
		}
	}
}

// keyState returns what this node knows about any key.
func (s *sample) keyState(key string) *report.KeyState {
	owner := s.view.placement.owner(key)
	state := report.KeyState{State: report.KeyUnknown, Owner: owner.Name}
	isListed := s.list != nil && s.list.has(key)
	switch w := s.waitForOwner(owner); {
	case !isListed:
		state.State = report.KeyUnlisted
	case w != nil:
		state.State = report.KeyWaiting
		state.Wait = w
	case owner.Name == s.self:
		state = s.ownKeyState(key)
	}
	return &state
}
