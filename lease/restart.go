package lease

// countsLocked reports whether the holder may rely on a granted renewal. That is in doubt only if the voter has just started.
//
// A voter that has just started renews a lease without knowing what its previous process has granted. That process cannot have granted the
// lease to another candidate if it ended while this holder's grant was still valid:
//
//	the holder's grant   ├────────── 0.9 TTL ──────────┤
//	the voter            ───────┤  down  ├──── quiet period ────▶     counts
//	the voter            ───────┤ down, or cut off from it   ├──▶     does not count
func (h *holder) countsLocked(now moment, v vote) bool {
	if v.quietFor == 0 {
		return true
	}
	previous, ok := h.renewed[v.voter]
	uptime := MaxTerm - v.quietFor
	uptime -= uptime / 50 // clock drift
	grantAgeAtStart := now.since(previous) - uptime
	return ok && grantAgeAtStart < h.usable() // C5
}
