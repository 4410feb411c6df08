package memberlist

import (
	"slices"

	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/report"
)

// report answers a query of the nekton command. It calls no delegate, and omits the members' metadata, which only the application can
// decode.
func (m *Memberlist) report(q report.Question) report.Answer {
	a := m.inspector.Report(q)
	a.Joined = true // the application has the seeds, so a node that is alone is not known to be waiting for one
	if m.config.Keyring != nil {
		a.Keys = inspect.Fingerprints(m.config.Keyring.GetKeys())
		slices.Sort(a.Keys[min(1, len(a.Keys)):]) // the order of the secondary keys depends on when a node got them
	}
	return a
}
