package gossip

// These warnings are about lasting conditions that cost votes. watch calls the methods with mu held.

// warnOfWithheldVotes logs the live voters that do not count for this node because of their active maps.
func (g *Node) warnOfWithheldVotes() {
	voters, domains := g.node.WithheldVotes()
	if len(voters) > 0 && g.pace.DueLasting("withheld", voters, domains) {
		g.logger.Warn("gossip: votes are withheld, because their voters have deactivated a domain that is active here; "+
			"another side may have been chosen, so deactivate nothing else, and compare the active maps",
			"voters", abridge(voters), "domains", abridge(domains))
	}
}

// warnIfUnlisted logs a list of UpdateCluster that has other nodes, but not this one. Peers with that list ignore its vote and values.
func (g *Node) warnIfUnlisted() {
	if !g.isUnlisted || !g.pace.DueLasting("unlisted") {
		return
	}
	var names []string
	for _, id := range without(g.node.Quorum.Nodes(), g.self) {
		names = append(names, string(id))
	}
	g.logger.Warn("gossip: UpdateCluster does not name this node; check its name, or stop it if it has been removed", "list", abridge(names))
}
