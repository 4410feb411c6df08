package lease

// counts reports whether a holder may rely on a renewal, given when it sent the latest ones that it has counted.
//
// A voter that has just started renews a lease without knowing what its previous process has granted. That process cannot have granted the
// lease to another candidate if it ended while this holder's grant was still valid:
//
//	the holder's grant   ├────────── 0.9 TTL ──────────┤
//	the voter            ───────┤  down  ├──── quiet period ────▶     counts
//	the voter            ───────┤ down, or cut off from it   ├──▶     does not count
func (c *candidate) counts(r renewal, renewed map[string]moment) bool {
	if r.quietFor == 0 {
		return true
	}
	previous, ok := renewed[r.voter]
	uptime := MaxTerm - r.quietFor
	uptime -= uptime / 50 // clock drift
	grantAgeAtStart := c.clock().since(previous) - uptime
	return ok && grantAgeAtStart < c.usable() // C5
}
