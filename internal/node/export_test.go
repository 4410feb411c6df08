package node

// Supports reports whether a member has announced a feature.
func (n *Node) Supports(name string, feature Feature) bool { return n.announced.has(name, feature) }
