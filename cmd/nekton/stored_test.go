package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/keyfile"
	"github.com/nekton-go/nekton/internal/test/testkit"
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

func inUTF16(order binary.ByteOrder, text string) string {
	file, _ := binary.Append(nil, order, utf16.Encode([]rune(text)))
	return string(file)
}

// savedForms returns a text in the encodings in which releases have opened voters files and scenarios.
func savedForms(text string) map[string]string {
	return map[string]string{
		"a byte order mark and CRLF":   "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"UTF-16":                       inUTF16(binary.LittleEndian, "\ufeff"+text),
		"big-endian UTF-16":            inUTF16(binary.BigEndian, "\ufeff"+text),
		"UTF-16, and an appended byte": inUTF16(binary.LittleEndian, "\ufeff"+text) + "\n",
	}
}

func TestAStoredVotersFileOpensInEveryEncoding(t *testing.T) {
	_, text := storedFile(t, "voters.json")
	plain := strings.TrimPrefix(string(text), "\ufeff")
	forms := savedForms(plain)
	forms["UTF-16 without a mark"] = inUTF16(binary.LittleEndian, plain)
	forms["big-endian UTF-16 without a mark"] = inUTF16(binary.BigEndian, plain)
	for form, file := range forms {
		if voters, err := parseVoters([]byte(file)); err != nil || !slices.Equal(voters, []string{"voter-1", "voter-2", "vöter 3"}) {
			t.Errorf("%s: got %q, %v", form, voters, err)
		}
	}
}

func TestAStoredScenarioOpensInEveryEncoding(t *testing.T) {
	path, text := storedFile(t, "scenario.txt")
	forms := savedForms(string(text))
	forms["concatenated files"] = "\ufeff" + strings.Replace(string(text), "\n", "\n\ufeff", 1)
	for form, file := range forms {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if story, err := new(simRun).story(t.Context(), []string{path}); err != nil || story != string(text) {
			t.Errorf("%s: got %v, and\n%s", form, err, story)
		}
	}
}

func TestARotationKeepsTheKeysAndCommentsOfAStoredKeyFile(t *testing.T) {
	_, text := storedFile(t, "keys")
	const comment = "# cl\xe9 \x00" // neither UTF-8 nor UTF-16
	for form, file := range map[string]string{
		"plain":                      string(text) + "\n" + comment,
		"a byte order mark and CRLF": "\ufeff" + strings.ReplaceAll(string(text)+"\n"+comment, "\n", "\r\n"),
		"concatenated files":         "\ufeff" + comment + "\n\ufeff" + string(text),
	} {
		name := keyFileWith(t, file)
		old, _ := nekton.ParseKeys(text)
		var added [][]byte
		for step := 1; step <= 3; step++ {
			if err := takeStep(name, step); err != nil {
				t.Fatalf("%s, step %d: %v", form, step, err)
			}
			after, keys, err := keyfile.Read(name)
			if step == 1 && len(keys) == len(old)+1 {
				added = keys[len(old):]
			}
			want := [][][]byte{slices.Concat(old, added), slices.Concat(added, old), added}[step-1]
			if err != nil || added == nil || !slices.EqualFunc(keys, want, slices.Equal) || !strings.Contains(string(after), comment) {
				t.Fatalf("%s, step %d: got %v, and\n%s", form, step, err, after)
			}
		}
	}
}

func TestRotateLeavesAKeyFileInUTF16Unchanged(t *testing.T) {
	file := inUTF16(binary.LittleEndian, "\ufeff"+oldKey+"\r\n")
	name := keyFileWith(t, file)
	if code, _, errs := runs(t, "rotate", "1", name); code != exitFailed || !strings.Contains(errs, "save the file as UTF-8") {
		t.Errorf("exits with %d: %s", code, errs)
	}
	after, keys, _ := keyfile.Read(name)
	testkit.Expect(t, "the file", string(after), file)
	testkit.Expect(t, "its keys", len(keys), 1)
}
