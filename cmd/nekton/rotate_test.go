package main

import (
	"encoding/base64"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/keyfile"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

const oldKey, olderKey = "MDEyMzQ1Njc4OWFiY2RlZg==", "YWJjZGVmMDEyMzQ1Njc4OQ=="

func keyFileWith(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Each step is tried at each stage, twice if it is the right one.
func TestRotateTakesTheStepsInOrder(t *testing.T) {
	for text, old := range map[string]string{
		"# ours\n" + oldKey: "old", "\ufeff# ours\r\n\r\n " + oldKey + " # May\r\n": "old",
		oldKey + "\n# ours\n" + olderKey + "\n": "old older", "# ours\nnone\n": "none",
	} {
		synctest.Test(t, func(t *testing.T) {
			name := keyFileWith(t, text)
			names := map[string]string{oldKey: "old", olderKey: "older", "": "none"}
			for _, step := range []struct {
				number string
				code   int
				keys   string // empty: the file is unchanged
			}{
				{"2", exitFailed, ""}, {"3", exitFailed, ""}, {"1", exitOK, old + " new"}, {"1", exitOK, ""}, {"3", exitFailed, ""},
				{"2", exitOK, "new " + old}, {"2", exitOK, ""}, {"1", exitFailed, ""}, {"3", exitOK, "new"}, {"3", exitFailed, ""},
			} {
				before, _ := os.ReadFile(name)
				code, out, errs := runs(t, "rotate", step.number, name)
				after, keys, err := keyfile.Read(name)
				var got []string
				for _, key := range keys {
					text := base64.StdEncoding.EncodeToString(key)
					if len(names) == 3 && len(key) == 32 {
						names[text] = "new"
					}
					if got = append(got, names[text]); text != "" && strings.Contains(out+errs, text) {
						t.Errorf("a key is printed: %s%s", out, errs)
					}
				}
				if code != step.code || err != nil || !strings.Contains(string(after), "# ours") ||
					step.keys == "" && string(after) != string(before) || step.keys != "" && strings.Join(got, " ") != step.keys {
					t.Fatalf("%q, step %v: exits with %d, and leaves %v, %v\n%s%s", before, step, code, got, err, out, errs)
				}
			}
		})
	}
}

// The three commands run back to back, on nodes that read the file at different times.
func TestRotateDisturbsNoNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := keyFileWith(t, oldKey)
		var network nektontest.Network
		var nodes []*nekton.Node
		for _, host := range []string{"a", "b", "c"} {
			config := nekton.Config{Name: host, Join: []string{"a"}, KeyFile: name, Network: network.Host(host), Logger: quiet()}
			node, err := nekton.Start(config)
			if err != nil {
				t.Fatal(err)
			}
			defer node.Kill()
			nodes = append(nodes, node)
			time.Sleep(1330 * time.Millisecond)
		}
		old := nodes[0].Stats().KeyFingerprint
		for _, step := range []string{"1", "2", "3"} {
			runs(t, "rotate", step, name)
			for _, node := range nodes {
				if s := node.Stats(); s.Alive != 3 || len(s.Refused) > 0 || (s.KeyFingerprint == old) != (step == "1") {
					t.Errorf("after step %s, %v has %d members and the key %s, and rejected %v", step, node, s.Alive, s.KeyFingerprint, s.Refused)
				}
			}
		}
	})
}

// A failingFile is a file in memory whose process ends after a number of changed bytes.
type failingFile struct {
	text []byte
	left int
}

func (f *failingFile) WriteAt(b []byte, offset int64) (int, error) {
	n := min(len(b), f.left)
	f.left -= n
	f.text = append(f.text, make([]byte, max(0, int(offset)+n-len(f.text)))...)
	if copy(f.text[offset:], b[:n]) < len(b) {
		return n, io.ErrShortWrite
	}
	return n, nil
}

func (f *failingFile) Truncate(size int64) error {
	if f.left == 0 {
		return io.ErrShortWrite
	}
	f.text = f.text[:size]
	return nil
}

func (*failingFile) Sync() error { return nil }

// Each step is ended after each byte. A node that reads the file then has the keys from before or after the step, and the step can be
// repeated.
func TestAnInterruptedStepLosesNoKey(t *testing.T) {
	// meaning returns the key that encrypts, followed by all keys that decrypt.
	meaning := func(text string) []string {
		keys, err := nekton.ParseKeys([]byte(text))
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		var list []string
		for _, key := range keys {
			list = append(list, string(key))
		}
		return append(list[:min(1, len(list))], slices.Compact(slices.Sorted(slices.Values(list)))...)
	}
	for _, text := range []string{
		oldKey, "none\n", oldKey + "\nnone\n", "\ufeff" + oldKey + " # May\r\n\r\n# ours\r\n  " + olderKey + "\r\n# end",
	} {
		for step := 1; step <= 3; step++ {
			next := parseRotation(text).next()
			before, after := meaning(text), meaning(next)
			for limit := 0; ; limit++ {
				file := &failingFile{text: []byte(text), left: limit}
				err := rewriteKeyFile(file, text, next)
				left := string(file.text)
				if err == nil {
					testkit.Expect(t, "the text", left, next)
					break
				}

				got, r := meaning(left), parseRotation(left)
				isTaken := r.done == step%3
				if isTaken && !slices.Equal(got, after) || !isTaken && r.done != step-1 {
					t.Fatalf("step %d has ended after %d bytes, and counts as step %d:\n%s", step, limit, r.done, left)
				}
				if !slices.Equal(got, before) && !slices.Equal(got, after) && step != 3 {
					t.Fatalf("step %d has ended after %d bytes, and has left other keys:\n%s", step, limit, left)
				}
				if step > 1 && !isTaken && !slices.Equal(meaning(r.next()), after) || step == 3 && got[0] != after[0] {
					t.Fatalf("step %d has ended after %d bytes, and cannot be repeated:\n%s", step, limit, left)
				}
			}
			text = next
		}
	}
}

func TestOnlyOneRotationChangesAFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files are not locked there")
	}
	name := keyFileWith(t, oldKey)
	other, err := openToRewrite(name)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if code, _, errs := runs(t, "rotate", "1", name); code != exitFailed || !strings.Contains(errs, "another process") {
		t.Errorf("exits with %d: %s", code, errs)
	}
}

// A bind mount and an ACL belong to the file, and not to its name.
func TestRotateKeepsTheFileAndItsMode(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes there")
	}
	synctest.Test(t, func(t *testing.T) {
		name, link := keyFileWith(t, oldKey), filepath.Join(t.TempDir(), "link")
		if os.Chmod(name, 0o440) != nil || os.Symlink(name, link) != nil {
			t.Fatal("cannot prepare the file")
		}
		before, _ := os.Stat(name)
		code, _, errs := runs(t, "rotate", "1", link)
		keys, _ := readKeys(t.Context(), name)
		info, _ := os.Stat(name)
		if !os.SameFile(before, info) {
			t.Error("the file was replaced")
		}
		if files, _ := os.ReadDir(filepath.Dir(name)); code != exitOK || len(keys) != 2 || info.Mode() != 0o440 || len(files) != 1 {
			t.Errorf("exits with %d, and leaves %d keys with mode %v in %v: %s", code, len(keys), info.Mode(), files, errs)
		}
	})
}

func TestRotateReportsWhatItCannotUse(t *testing.T) {
	invalid := keyFileWith(t, "not a key!")
	for name, want := range map[string]string{invalid: "line 1", filepath.Dir(invalid): "not a regular file", invalid + "2": "keys2: "} {
		if code, _, errs := runs(t, "rotate", "1", name); code != exitFailed || !strings.Contains(errs, want) {
			t.Errorf("%s: exits with %d: %s", name, code, errs)
		}
	}
	for _, args := range [][]string{{"rotate"}, {"rotate", invalid}, {"rotate", "4", invalid}, {"rotate", "", invalid}} {
		if code, _, _ := runs(t, args...); code != exitUsage {
			t.Errorf("%q exits with %d", args, code)
		}
	}
}
