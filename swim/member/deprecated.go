package member

import "time"

// Print returns the fingerprint of the list.
//
// Deprecated: it is now called Fingerprint.
func (v View) Print() uint64 { return v.Fingerprint() }

// Crashed records that a suspect has closed its idle connection and refuses new ones.
//
// Deprecated: use CrashedAt.
func (t *Table) Crashed(name string) { t.CrashedAt(t.View().Get(name).Suspicion.Refused, name) }

// Before returns a view of the ring without the members that were added after a time. It shows only the ring.
//
// Deprecated: it copies the ring. Use LiveBefore and AtBefore.
func (v View) Before(came time.Duration) View {
	if v.t.newcomers.latest <= came {
		return v
	}
	t := &Table{self: v.t.self}
	for _, m := range v.t.ring {
		if !v.t.isNewcomer(m, came) {
			t.ring = append(t.ring, m)
			t.places = append(t.places, m.Place)
		}
	}
	return View{t}
}
