package shard

// A standing is the state of a member, as far as it decides whether the member owns keys. A member is "placed" if it is in the current
// placement.
type standing int

const (
	// A healthy member can run keys, has no fault, and is not on probation.
	healthy standing = iota

	// An ailing member is placed and can run keys, but has had a fault for less than Grace.
	ailing

	// An unfit member can run keys, but is on probation, or has a fault and is not placed.
	unfit

	// A neverHealthy member can run keys, but is not placed, and has had a fault since it was first seen.
	neverHealthy

	// A broken member can run keys, but they have all failed while those of another member worked.
	broken

	// An away member is placed, calls Run, and has been unable to run keys for less than Grace.
	away

	// awayFromServe is away for a member that calls Serve.
	awayFromServe

	// A gone member cannot run keys, and is not placed or has used up its Grace.
	gone

	// A leaving member is placed and can run keys, but its Serve is ending.
	leaving

	// A draining member has called Drain, or its Serve is ending and runs no keys.
	draining
)

// A situation is the state of the group as a whole.
type situation struct {
	isMostlyFaulty bool // most members that can run keys have a fault or are on probation, leaving out the never healthy and the broken
	hasNoHealthy   bool // no member is healthy, away or leaving
	hasSuccessor   bool // a member that is not leaving can run keys, and belongs in the next placement
	isFailingOver  bool // a placed member is about to lose its keys without having drained
}

// ownsKeys reports whether a member belongs in the next placement.
//
//	standing        owns keys
//	healthy         always
//	ailing          always
//	unfit           if most members are faulty [1]
//	neverHealthy    if no member is healthy [2]
//	broken          the same
//	away            always
//	awayFromServe   unless the group is failing over [3]
//	gone            never
//	leaving         until there is a successor
//	draining        never
//
// [1] The cause is probably a shared one, and the few other members would get all keys.
// [2] A bad rollout takes no keys from healthy members, however many new ones it starts.
// [3] Some of the keys that move would be hashed onto it, and wait for Grace a second time. A member in Run may have local data,
// so its keys do wait.
func ownsKeys(s standing, group situation) bool {
	switch s {
	case healthy, ailing, away:
		return true
	case unfit:
		return group.isMostlyFaulty
	case neverHealthy, broken:
		return group.hasNoHealthy
	case awayFromServe:
		return !group.isFailingOver
	case leaving:
		return !group.hasSuccessor
	}
	return false
}
