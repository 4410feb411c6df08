package report_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
)

func TestTheDoctorTellsTheStepsOfEnablingEncryptionApart(t *testing.T) {
	key := []byte("\x8f3\xd1k\x00\x9a\xf4\x1c\xe2\x10\x7f\xc8\x05\xb6\x2e\x91")
	steps := [][][]byte{1: {nil, key}, 2: {key, nil}, 3: {key}}
	for _, test := range []struct {
		name    string
		ab, c   int  // the steps of a and b, and of c
		isOld   bool // c does not report its step
		members []string
		isNote  bool
		text    string
	}{
		{"all at step 1", 1, 1, false, []string{"a", "b", "c"}, true, "sent unencrypted: take step 2"},
		{"c has missed step 2", 2, 1, false, []string{"c"}, false, "a,b are at a later step"},
		{"all at step 2", 2, 2, false, []string{"a", "b", "c"}, true, "take step 3"},
		{"c has missed step 3", 3, 2, false, []string{"c"}, false, "at step 2 of 3"},
		{"only c has taken step 3", 2, 3, false, []string{"a", "b"}, false, "c is at a later step"},
		{"all at step 3", 3, 3, false, nil, false, ""},
		{"an unknown step is not taken for another", 2, 2, true, []string{"a", "b"}, true, "check the key file on c"},
		{"an unknown step in an encrypted cluster", 3, 3, true, nil, false, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := nektontest.NewCluster(t, func(config nekton.Config) (*nekton.Node, error) {
					config.Keys = steps[test.ab]
					if config.Name == "c" {
						config.Keys = steps[test.c]
					}
					return nekton.Start(config)
				}, "a", "b", "c")
				c.WaitAgreed()
				cluster, err := report.AskAll(t.Context(), c.Running()["a"])
				if err != nil {
					t.Fatal(err)
				}
				if test.isOld {
					cluster.Nodes[2].EncryptionStep = 0
				}

				found := cluster.Findings(cluster)
				if test.members == nil && len(found) == 0 {
					return
				}
				if len(found) != 1 || found[0].Kind != report.PlaintextAccepted || !slices.Equal(found[0].Members, test.members) ||
					found[0].Note != test.isNote || !strings.Contains(found[0].What+": "+found[0].Do, test.text) {
					t.Errorf("found %+v", found)
				}
			})
		})
	}
}
