package member

// Extension: history. It records why members were declared dead, for diagnosis. The protocol does not read it.
type history struct {
	deaths map[string]Suspicion
}

func (t *Table) recordHistory(m, was *entry) {
	delete(t.history.deaths, m.Name)
	if m.State == Dead {
		why := was.suspicion()
		why.Isolated = t.Isolated
		t.history.deaths[m.Name] = why
	}
	if m.State == Suspect && len(t.suspects) > 1 { // the first suspect may have been alone until now
		t.suspects[0].Suspicion.Crowd = true
		m.Suspicion.Crowd = true
	}
}

// LastSuspicion returns the final state of a dead member's suspicion.
func (v View) LastSuspicion(name string) (s Suspicion, ok bool) {
	s, ok = v.t.history.deaths[name]
	return s, ok
}
