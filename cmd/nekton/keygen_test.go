package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/nekton-go/nekton"
)

func TestKeygenCreatesOneKeyAndKeepsIt(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "keys")
	var created atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			code, out, errs := runs(t, "keygen", name)
			if code != exitOK {
				t.Errorf("exits with %d: %s", code, errs)
			}
			if strings.HasPrefix(out, "Created") {
				created.Add(1)
			}
		})
	}
	group.Wait()
	first, _ := os.ReadFile(name)
	if keys, err := nekton.ParseKeys(first); err != nil || len(keys) != 1 || len(keys[0]) != 32 || created.Load() != 1 {
		t.Fatalf("created %d times, with %d keys: %v", created.Load(), len(keys), err)
	}
	if info, _ := os.Stat(name); info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the mode is %v", info.Mode())
	}
	if files, _ := os.ReadDir(dir); len(files) != 1 {
		t.Errorf("the directory has %v", files)
	}
	runs(t, "keygen", name)
	runs(t, "keygen", name+"2")
	again, _ := os.ReadFile(name)
	if other, _ := os.ReadFile(name + "2"); string(again) != string(first) || string(other) == string(first) {
		t.Error("the key has changed, or another file has the same key")
	}
}

func TestKeygenReportsWhatItCannotUse(t *testing.T) {
	dir := t.TempDir()
	invalid := filepath.Join(dir, "notes")
	if err := os.WriteFile(invalid, []byte("not a key!\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{invalid: "line 1", dir: "is a directory", filepath.Join(dir, "absent", "keys"): "keys: "} {
		if code, _, errs := runs(t, "keygen", name); code != exitFailed || !strings.Contains(errs, want) || strings.Count(errs, dir) != 1 {
			t.Errorf("%s: exits with %d: %s", name, code, errs)
		}
	}
	if text, _ := os.ReadFile(invalid); string(text) != "not a key!\n" {
		t.Error("an existing file was overwritten")
	}
	if code, _, _ := runs(t, "keygen"); code != exitUsage {
		t.Errorf("exits with %d without a file", code)
	}
}
