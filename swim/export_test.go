package swim

// IsDisseminated reports whether the latest update about a member has reached its retransmit limit.
func (c *Core) IsDisseminated(name string) bool { return !c.updates.Has(name) || c.view.Others() == 0 }
