package node

// shortfalls says which of this node's features its live peers lack. It is updated member by member, so that a membership change costs the
// same in a cluster of any size. Both maps are nil while no peer lacks a feature, because a map never shrinks.
type shortfalls struct {
	byMember map[string]Part
	counts   map[Part]int // how often each value occurs in byMember
}

// set records which features a member lacks.
func (s *shortfalls) set(name string, lacked Part) {
	if before, ok := s.byMember[name]; ok {
		delete(s.byMember, name)
		s.counts[before]--
		if s.counts[before] == 0 {
			delete(s.counts, before)
		}
	}
	if len(s.byMember) == 0 {
		*s = shortfalls{}
	}
	if lacked == 0 {
		return
	}
	if s.byMember == nil {
		*s = shortfalls{byMember: map[string]Part{}, counts: map[Part]int{}}
	}
	s.byMember[name] = lacked
	s.counts[lacked]++
}

// review has to follow each change of a member's state, process or features.
func (a *announcements) review(name string) {
	var lacked Part
	if a.view.Get(name).State.Live() && name != a.view.Self().Name {
		lacked = a.parts &^ a.of(name).parts
	}
	a.shortfalls.set(name, lacked)
}

// commonParts returns the features of all live members, including this node.
func (a *announcements) commonParts() Part {
	common := a.parts
	for lacked := range a.shortfalls.counts {
		common &^= lacked
	}
	return common
}

// allHave reports whether every live member has a feature.
func (a *announcements) allHave(part Part) bool { return part&^a.commonParts() == 0 }

// AllKnow reports whether every live member has announced a feature. It is false on memberlist's wire protocol.
func (n *Node) AllKnow(part Part) bool { return n.open && !n.memberlist && n.announced.allHave(part) }
