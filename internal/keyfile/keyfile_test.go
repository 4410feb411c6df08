package keyfile

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Secrets of Docker and Kubernetes can be read by everybody. What tells them from a careless file is that their mount
// is read-only.
func TestMountsThatAreReadOnlyAreKnown(t *testing.T) {
	if isReadOnly(t.TempDir()) {
		t.Error("a folder in which we write is read-only")
	}
	mounts, _ := os.ReadFile("/proc/self/mounts")
	found := regexp.MustCompile(`(?m)^\S+ (/\S+) \S+ ro,`).FindSubmatch(mounts)
	if found == nil {
		t.Skip("no mount here is read-only")
	}
	if !isReadOnly(string(found[1])) {
		t.Errorf("%s is not read-only", found[1])
	}
}

func TestKeysAreRedactedAndPathsAreNot(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 300 {
		key := make([]byte, 16+i%3*8)
		random.Read(key)
		for _, text := range []string{
			base64.StdEncoding.EncodeToString(key), base64.RawURLEncoding.EncodeToString(key), hex.EncodeToString(key),
		} {
			for _, given := range []string{text, text + "\r\n", "none," + text, "KEY=" + text, `["` + text + `"]`} {
				if strings.Contains(Redact(given), text) {
					t.Fatalf("%q is shown", given)
				}
			}
		}
	}
	for _, name := range []string{"", "keys", "/etc/nekton/secret/key", "/run/secrets/nekton/cluster/keys", `C:\ProgramData\nekton\keys`} {
		testkit.Expect(t, "the name", Redact(name), name)
	}
}

func TestAFollowerAppliesOnlyWholeValidFiles(t *testing.T) {
	const first, second = "q1w2e3r4t5y6u7i8o9p0aA==\n", "Z1w2e3r4t5y6u7i8o9p0aA==\n"
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "keys")
		write := func(text string) {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(first)
		file, _, err := Open(name, nil)
		if err != nil {
			t.Fatal(err)
		}
		var log testkit.Log
		go file.Follow(t.Context(), Node{
			SetKeys: func(keys ...[]byte) error {
				if len(keys) == 0 {
					return errors.New("refused")
				}
				fmt.Fprintln(&log, "set", len(keys))
				return nil
			},
			Log: func(level slog.Level, _ string, _ ...any) { fmt.Fprintln(&log, level) },
		}, nil)
		time.Sleep(interval / 2)

		for _, step := range []struct {
			what   string
			change func()
			want   string
		}{
			{"no change", func() {}, ""},
			{"a slow writer", func() { write(second); time.Sleep(interval); write(second + first) }, "set 2 INFO"},
			{"an empty file", func() { write("") }, "ERROR"},
			{"half a key", func() { write(first + second[:10]) }, "ERROR"},
			{"a list that the node refuses", func() { write("none") }, "ERROR"},
			{"no file", func() { os.Remove(name) }, "ERROR"},
			{"the former text", func() { write(second + first) }, ""},
			{"another text", func() { write(second) }, "set 1 INFO"},
		} {
			step.change()
			time.Sleep(5 * interval)
			testkit.Expect(t, step.what, strings.Join(strings.Fields(strings.Join(log.Take(), " ")), " "), step.want)
		}
	})
}
