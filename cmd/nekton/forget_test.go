package main

import (
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestForgetNeedsAClusterKey(t *testing.T) {
	testkit.SkipIfShort(t)
	key := []byte("0123456789abcdef")
	var log testkit.Log
	start := func(name string, seeds ...string) *nekton.Node {
		// The empty key lets a client without keys connect, as during the introduction of a key.
		n, err := nekton.Start(nekton.Config{
			Name: name, Listen: "127.0.0.1:0", Join: seeds, Cluster: "shop", Keys: [][]byte{nil, key},
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		return n
	}
	a := start("a")
	self, _ := a.Member("a")
	at := self.Addr.String()
	b := start("b", at)
	testkit.Until(t, 20*time.Second, 10*time.Millisecond, "b has joined", func() bool { return len(a.Members()) == 2 })
	b.Kill()
	testkit.Until(t, time.Minute, 10*time.Millisecond, "b has failed", func() bool { return a.Stats().Down == 1 })

	keys, readers := filepath.Join(t.TempDir(), "keys"), filepath.Join(t.TempDir(), "readers")
	if err := os.WriteFile(keys, []byte(base64.StdEncoding.EncodeToString(key)), 0o600); err != nil {
		t.Fatal(err)
	}
	_, readerKeys, _ := runs(t, "keys", keys)
	if err := os.WriteFile(readers, []byte(readerKeys), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args       []string
		code, down int
		want       string
	}{
		{[]string{at}, exitUsage, 1, "NAMEs of failed members"},
		{[]string{at, "b"}, exitFailed, 1, "needs a cluster key"},
		{[]string{at, "b", "-keys", readers}, exitFailed, 1, "read-only key"},
		{[]string{at, "a", "-keys", keys}, exitFailed, 1, "cannot forget a: it is alive"},
		{[]string{at, "c", "b", "-keys", keys}, exitFailed, 0, "cannot forget c"},
		{[]string{at, "b", "-keys", keys}, exitOK, 0, "b is forgotten"},
	} {
		code, out, errs := runs(t, append([]string{"forget"}, c.args...)...)
		if down := a.Stats().Down; code != c.code || down != c.down || !strings.Contains(out+errs, c.want) {
			t.Errorf("%q: status %d, %d down, and %q", c.args, code, down, out+errs)
		}
	}
	testkit.Until(t, 10*time.Second, 10*time.Millisecond, "the log has the member and the client", func() bool {
		return strings.Contains(log.String(), `member forgotten" member=b by=127.0.0.1:`)
	})
}

// Disabling encryption takes the same steps in reverse. A node may be one step ahead of the file, or behind it.
func TestForgetTakesTheKeyFileAtEachStepOfEnablingEncryption(t *testing.T) {
	key := base64.StdEncoding.EncodeToString([]byte("0123456789abcdef"))
	steps := []string{"none", "none\n" + key, key + "\nnone", key}
	for _, c := range []struct{ file, node int }{{0, 0}, {1, 0}, {1, 1}, {1, 2}, {2, 1}, {2, 2}, {2, 3}, {3, 2}, {3, 3}} {
		keys, err := nekton.ParseKeys([]byte(steps[c.node]))
		if err != nil {
			t.Fatal(err)
		}
		n, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Keys: keys, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		file := filepath.Join(t.TempDir(), "keys")
		if err := os.WriteFile(file, []byte(steps[c.file]), 0o600); err != nil {
			t.Fatal(err)
		}
		// The node judges a name only once it has accepted the client.
		self, _ := n.Member("a")
		if _, _, errs := runs(t, "forget", self.Addr.String(), "a", "-keys", file); !strings.Contains(errs, "it is alive") {
			t.Errorf("at the steps %+v: %s", c, errs)
		}
	}
}
