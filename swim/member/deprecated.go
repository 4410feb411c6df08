package member

// Print returns the fingerprint of the list.
//
// Deprecated: it is now called Fingerprint.
func (v View) Print() uint64 { return v.Fingerprint() }

// Crashed records that a suspect has closed its idle connection and refuses new ones.
//
// Deprecated: use CrashedAt.
func (t *Table) Crashed(name string) { t.CrashedAt(t.View().Get(name).Suspicion.Refused, name) }
