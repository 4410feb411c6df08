// Package mutants plants deliberate bugs and checks that the tests notice, because a test that cannot
// fail proves nothing.
package mutants

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A mutant is one bug: old occurs in the file exactly once, and bug takes its place. by is the test that
// notices: its package and name. The suites beside this one go by their last path element.
type mutant struct{ does, by, file, old, bug string }

var mutants = slices.Concat(
	swimMutants, nodeMutants, valuesMutants, engineMutants, leaseMutants, candidateMutants, apiMutants, shardMutants, zoneMutants,
	exclusiveMutants,
)

// breaksSafety reports whether a bug is in a safety rule of lease or shard.
func (m mutant) breaksSafety() bool {
	return regexp.MustCompile(`^(candidate|rule ..):`).MatchString(m.does)
}

// With NEKTON_MUTANTS=1 each bug is planted, and its test has to notice. Otherwise the test only checks that its old code is there.
func TestEverySafetyBugIsNoticed(t *testing.T) {
	check(t, slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool { return !m.breaksSafety() }))
}

// The gate does not look at these, so that a refactoring need not keep their text up to date. With NEKTON_MUTANTS=text, only that is
// checked.
func TestEveryOtherBugIsNoticed(t *testing.T) {
	if os.Getenv("NEKTON_MUTANTS") == "" {
		t.Skip("it needs NEKTON_MUTANTS")
	}
	check(t, slices.DeleteFunc(slices.Clone(mutants), mutant.breaksSafety))
}

func check(t *testing.T, mutants []mutant) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		t.Run(m.does, func(t *testing.T) {
			path := filepath.Join(root, filepath.FromSlash(m.file))
			code, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(code), m.old); n != 1 {
				t.Fatalf("its text occurs %d times in %s: write it anew", n, m.file)
			}
			if os.Getenv("NEKTON_MUTANTS") == "1" {
				plant(t, root, path, strings.Replace(string(code), m.old, m.bug, 1), m.by)
			}
		})
	}
}

// plant runs a test with other code in one file. It has to fail.
func plant(t *testing.T, root, path, code, by string) {
	dir := t.TempDir()
	changed, overlay := filepath.Join(dir, "mutant.go"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	if err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string][]byte{changed: []byte(code), overlay: list} {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	folder, name, _ := strings.Cut(by, ".")
	if slices.Contains([]string{"apitest", "chaos", "perftest"}, folder) {
		folder = "internal/test/" + folder
	}
	var gcflags string
	if folder == "lease" { // Its tests take longer to optimize than to run.
		gcflags = "-N -l -dwarf=false"
	}
	test := exec.Command("go", "test", "-overlay", overlay, "-vet", "off", "-failfast", "-timeout", "5m", "-run", "^"+name,
		"-gcflags="+gcflags, "-skip", "Stories/.*/trace", "./"+folder)
	test.Dir = root
	out, err := test.CombinedOutput()
	switch {
	case err == nil:
		t.Errorf("%s does not notice", by)
	case strings.Contains(string(out), "panic: test timed out"): // a slow machine could do that without the bug
		t.Errorf("%s hangs instead of failing", by)
	case !strings.Contains(string(out), "--- FAIL: ") && !strings.Contains(string(out), "panic: "):
		t.Errorf("it does not compile:\n%s", out)
	}
}
