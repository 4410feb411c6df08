package released

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/report"
)

// Release 0.16 does not report its step of enabling encryption, so today's doctor has to find it out.
func TestDoctorTellsTheEncryptionStepOfAReleasedAgent(t *testing.T) {
	key := base64.StdEncoding.EncodeToString(firstKey)
	steps := []string{1: "none\n" + key, 2: key + "\nnone", 3: key}
	for _, test := range []struct {
		released, today int
		want            string // the members that accept plaintext, and whether that is only a note
	}{
		{1, 1, "[a b] true"}, {1, 2, "[a] false"}, {2, 2, "[a b] true"}, {2, 3, "[a] false"}, {3, 2, "[b] false"}, {3, 3, ""},
	} {
		t.Run(fmt.Sprint(test.released, test.today), func(t *testing.T) {
			t.Parallel()
			keys := keyFile(t, steps[test.today])
			a := startAgent(t, old, "a", keyFile(t, steps[test.released]), "")
			b := startAgent(t, current, "b", keys, a.says(`a listens on (\S+)`))
			a.says(`gained the majority: .*`)
			b.says(`gained the majority: .*`)

			runs := 1
			if test.want == "" {
				runs = 5 // its own queries must not become a finding
			}
			for range runs {
				out, _ := command(t, current, "doctor", "-json", "-keys", keys, b.says(`b listens on (\S+)`)).Output()
				var diagnosis struct{ Findings []report.Finding }
				if err := json.Unmarshal(out, &diagnosis); err != nil {
					t.Fatal(err)
				}
				got := ""
				for _, f := range diagnosis.Findings {
					if f.Kind != report.QuorumAtRisk {
						got += fmt.Sprint(f.Members, f.Note)
					}
				}
				if got != test.want {
					t.Errorf("want %q, got %s", test.want, out)
				}
			}
			b.ends(0)
			a.ends(0)
		})
	}
}
