package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/report"
)

func TestMembersShowsDomains(t *testing.T) {
	a := report.Answer{
		Name: "a", Voters: []string{"a", "b"},
		Members:  []report.Member{{Name: "a", State: report.Alive}, {Name: "b", State: report.Failed}},
		Provider: "QUORUM_PROVIDER_FAILURE_DOMAINS", VotersNeeded: 1, PeersDown: []string{"c"}, PeersSuspectDown: []string{"b"},
		Domains: []report.Domain{
			{Name: "east", Active: true, Nodes: []string{"a", "c"}, Voters: 1, VotersAlive: 1},
			{Name: "west\x1b", Nodes: []string{"b"}, Voters: 1},
		},
	}
	var out strings.Builder
	if err := errors.Join(printMembers(&out, &a), printDomains(&out, &a)); err != nil {
		t.Fatal(err)
	}
	words := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"alive east", "c absent east DOWN", `failed "west\x1b" SUSPECT_DOWN`,
		"east active 1 of 1", `"west\x1b" inactive 0 of 1`, "counts 1 of 1 voters, and needs 1",
	} {
		if !strings.Contains(words, want) {
			t.Errorf("%q is not in:\n%s", want, &out)
		}
	}
}
