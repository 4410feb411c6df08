package voters

import "github.com/nekton-go/nekton/swim/member"

// Settled has the members of a settled cluster in the simulator, which have announced that they have no list. All nodes share it.
type Settled struct{ peers map[string]peer }

// Settle returns the shared state for the members of a settled cluster.
func Settle(members []member.Claim) Settled {
	peers := map[string]peer{}
	for _, m := range members {
		peers[m.Name] = peer{life: m.Stamp.Life, differsSince: member.Never, asked: true}
	}
	return Settled{peers}
}

// Settle makes the members known to a node that has just been opened.
func (v *Voting) Settle(with Settled) { v.settled = with }

// lookUp returns the announcement of a member's latest process that has answered, even if that process is no longer listed.
func (v *Voting) lookUp(name string) (p peer, ok bool) {
	if p, ok = v.peers[name]; ok {
		return p, true
	}
	p, ok = v.settled.peers[name]
	return p, ok
}
