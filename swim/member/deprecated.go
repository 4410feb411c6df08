package member

// Print is the fingerprint of the live members.
//
// Deprecated: it is now called Fingerprint.
func (v View) Print() uint64 { return v.Fingerprint() }

// Crashed notes that a suspect has closed its idle connection to us, and refuses new ones.
//
// Deprecated: use CrashedAt.
func (t *Table) Crashed(name string) { t.CrashedAt(t.View().Get(name).Suspicion.Refused, name) }
