package diagnosis

import (
	"slices"
	"strings"

	"github.com/nekton-go/nekton/report"
)

// isAbout reports whether a finding is of one of some kinds, and points at the fault's hosts.
func (t truth) isAbout(f report.Finding, kinds string) bool {
	if !slices.Contains(strings.Split(kinds, ","), f.Kind) {
		return false
	}
	if t.Name == "one-way link" && f.Kind == "one-way block" {
		return strings.Index(f.What, t.Hosts[0]) < strings.Index(f.What, t.Hosts[1])
	}
	isNamed := func(host string) bool { return strings.Contains(f.What, host) || slices.Contains(f.Members, host) }
	return f.Kind == "traffic rejected" || slices.ContainsFunc(t.Hosts, isNamed)
}

// judge returns "wrong" if a problem names a false cause, "missed" if a lasting fault is not named, and "noisy" if there are more than
// three problems for each fault. Lost quorum and failed queries name no cause, and are true beside any fault.
func judge(s situation, found []report.Finding) string {
	for _, f := range found {
		isTrue := func(t truth) bool {
			return f.Kind == report.QuorumLost || f.Kind == "query failed" || t.isAbout(f, t.Want+","+t.Also)
		}
		isBoth := len(s.Truths) == 2 && f.Kind == "path blocked" && strings.HasSuffix(s.Truths[0].Want, "P blocked") &&
			strings.HasSuffix(s.Truths[1].Want, "P blocked") // one end has no UDP, and the other no TCP
		if !isBoth && !slices.ContainsFunc(s.Truths, isTrue) {
			return "wrong"
		}
	}
	for _, t := range s.Truths {
		if !t.Optional && !slices.ContainsFunc(found, func(f report.Finding) bool { return t.isAbout(f, t.Want) }) {
			return "missed"
		}
	}
	if len(found) > 3*len(s.Truths) {
		return "noisy"
	}
	return "right"
}
