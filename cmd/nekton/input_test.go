//go:build unix

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeyAndScenarioFilesHaveASizeLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads 64 MiB several times")
	}
	large := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(large, nil, 0o600), os.Truncate(large, 64<<20)); err != nil {
		t.Fatal(err)
	}
	if text, err := readFile(large); err != nil || len(text) != 64<<20 {
		t.Errorf("a file at the limit is rejected after %d bytes: %v", len(text), err)
	}
	if _, err := readKeys(t.Context(), large); err == nil || !strings.Contains(err.Error(), "line 1") {
		t.Errorf("a key file at the limit is not parsed: %v", err)
	}
	if err := os.Truncate(large, 64<<20+1); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{large, "/dev/zero"} {
		for _, args := range [][]string{{"sim", name}, {"agent", "-listen", "127.0.0.1:0", "-keys", name}} {
			if code, _, errs := runs(t, args...); code == 0 || !strings.Contains(errs, "64 MiB") || !strings.Contains(errs, name) {
				t.Errorf("%v exits with %d: %s", args, code, errs)
			}
		}
	}
}

func TestKeysAreReadFromAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprintln(w, newKey())
	w.Close()
	if keys, err := readKeys(t.Context(), fmt.Sprint("/dev/fd/", r.Fd())); err != nil || len(keys) != 1 {
		t.Errorf("got %d keys: %v", len(keys), err)
	}
}
