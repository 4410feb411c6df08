package report

import (
	"fmt"
	"slices"
)

// This file diagnoses a cluster in which encryption is being enabled or disabled. The fingerprints of the keys are the same at every step.

// lastEncryptionStep is the [Answer.EncryptionStep] of a node that rejects plaintext.
const lastEncryptionStep = 3

// checkPlaintext names the nodes that have keys and still accept plaintext. That is a problem while other nodes are at another step,
// because the next step could cut them off. Otherwise it is a note.
func (s *survey) checkPlaintext(note noter) {
	var at [lastEncryptionStep + 1][]string // the nodes at each step; 0 if it is unknown
	for i := range s.Nodes {
		if r := &s.Nodes[i]; r.Err == nil && len(r.Keys) > 0 && r.EncryptionStep <= lastEncryptionStep {
			at[r.EncryptionStep] = addSorted(at[r.EncryptionStep], r.Name)
		}
	}

	for step := 1; step < lastEncryptionStep; step++ {
		c := classPlaintext
		d := diagnosis{kind: PlaintextAccepted, after: fmt.Sprintf(", at step %d of 3 of enabling encryption", step),
			detail: "Hosts without a key can still write", do: fmt.Sprintf("take step %d on all nodes", step+1)}
		if step == 1 {
			d.detail = "Traffic is still sent unencrypted"
		}

		later := slices.Sorted(slices.Values(slices.Concat(at[step+1:]...)))
		switch {
		case len(later) > 0:
			c = classMismatch
			d.detail += fmt.Sprintf(", but %s %s at a later step", commaList(later), verb(later, "is", "are"))
			d.do = "deploy the same key file to all nodes, before you take another step"
		case step == 2 && len(at[1]) > 0:
			continue // the finding of step 1 has named these nodes, and the next step would be too early
		case len(at[0]) > 0:
			d.do = fmt.Sprintf("check the key file on %s, whose step is unknown, and then %s", commaList(at[0]), d.do)
		}
		for _, name := range at[step] {
			note(c, name, "plaintext", d)
		}
	}
}
