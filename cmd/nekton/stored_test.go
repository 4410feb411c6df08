package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
)

// What users have stored opens, whole, in every later release. So the files in testdata/format1 are never edited.
func storedFile(t *testing.T, name string) (path string, text []byte) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "format1", name))
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), name) // the command rejects a key file that all users can read, as in a clone
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, text
}

func TestAStoredKeyFileOpens(t *testing.T) {
	path, text := storedFile(t, "keys")
	want := []string{"a stored key of thirty-two bytes", "of sixteen bytes", "one of twenty-four bytes", ""}
	keys, err := nekton.ParseKeys(text)
	if err != nil || !slices.EqualFunc(keys, want, func(key []byte, want string) bool { return string(key) == want }) {
		t.Errorf("got %q, %v; want %q", keys, err, want)
	}

	agent := launch(t, "-name", "a", "-keys", path)
	if code, out, errs := runs(t, "members", agent.line(`a listens on (\S+)`), "-keys", path); code != exitOK {
		t.Errorf("a query with the same file exits with %d:\n%s%s", code, out, errs)
	}
	agent.exits(exitOK)
}

func TestAStoredVotersFileOpens(t *testing.T) {
	path, _ := storedFile(t, "voters.json")
	want := []string{"voter-1", "voter-2", "vöter 3"}
	if voters, err := readVoters(path); err != nil || !slices.Equal(voters, want) {
		t.Errorf("got %q, %v; want %q", voters, err, want)
	}

	agent := launch(t, "-name", "voter-1", "-voters-file", path)
	agent.line(`voter-1 listens on \S+`)
	agent.exits(exitOK)
}

func TestAStoredScenarioPlaysEveryCommand(t *testing.T) {
	path, text := storedFile(t, "scenario.txt")
	code, out, errs := runs(t, "sim", path)
	if code != exitOK {
		t.Fatalf("it exits with %d:\n%s%s", code, out, errs)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, " ") { // today's trace replaces the stored one
			continue
		}
		var isPlayed bool
		if _, out, isPlayed = strings.Cut(out, line); !isPlayed {
			t.Fatalf("the output lacks %q", line)
		}
	}
}
