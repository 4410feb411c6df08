package node

import "slices"

// WithheldVotes returns the live voters that do not count for this node and have deactivated domains that are active here, and those
// domains. Both lists are sorted.
func (n *Node) WithheldVotes() (voters, domains []string) {
	if n.rollCall == nil {
		return nil, nil
	}
	for _, id := range n.Quorum.Nodes() {
		peer, _ := n.Quorum.Node(id)
		if !peer.QuorumMember || !peer.Alive() || !n.Quorum.DomainActive(peer.Domain) || n.Quorum.Votes(id) {
			continue
		}
		for _, domain := range n.rollCall.InactiveFor(string(id)) {
			if n.Quorum.DomainActive(domain) {
				voters = append(voters, string(id))
				domains = append(domains, domain)
			}
		}
	}
	slices.Sort(domains)
	return slices.Compact(voters), slices.Compact(domains)
}
