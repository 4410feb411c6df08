package main

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Both outputs block from the first byte. The agent still follows its files, answers probes, and exits when it is replaced.
func TestBlockedOutputsCostOnlyLines(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	start := func(name string, keys [][]byte, join ...string) *nekton.Node {
		config := nekton.Config{Name: name, Listen: "127.0.0.1:0", Join: join, Keys: keys, Voters: []string{"a"}, Logger: quiet()}
		node, err := nekton.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Kill)
		return node
	}
	save := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	keys, _ := nekton.ParseKeys([]byte(oldKey + "\n" + olderKey))
	a := start("a", keys)
	seed, keysName, votersName := a.Report().Addr.String(), keyFileWith(t, oldKey), filepath.Join(t.TempDir(), "voters.json")
	save(votersName, `["a"]`)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	unread, blocked := io.Pipe()
	defer unread.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, []string{"agent", "-name", "b", "-listen", "127.0.0.1:0", "-join", seed, "-keys", keysName, "-voters-file", votersName,
			"-voters", "", "-metrics", free.Addr().String(), "-log", "debug"}, blocked, blocked) // the empty flag is logged before the start
	}()
	testkit.Eventually(t, "b joins", func() bool { return len(a.Members()) == 2 })

	encryptsWithOld := func() bool {
		return strings.Contains(get(t, "http://"+free.Addr().String()+"/metrics"), `key="`+a.Stats().KeyFingerprint)
	}
	save(keysName, olderKey+"\n"+oldKey)
	save(votersName, `["a", "b"]`)
	testkit.Eventually(t, "b applies its files", func() bool { return !encryptsWithOld() && len(a.VoterList().Names) == 2 })
	save(keysName, oldKey)
	save(votersName, `["a"]`)
	testkit.Eventually(t, "b applies them again", func() bool { return encryptsWithOld() && slices.Equal(a.VoterList().Names, []string{"a"}) })

	start("b", keys, seed)
	testkit.Eventually(t, "b exits", func() bool { return len(code) > 0 })
	if got := <-code; got != exitFailed {
		t.Errorf("exits with %d", got)
	}
}

func TestSuccessesShowByDefaultAndAreNoWarnings(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	name := keyFileWith(t, oldKey)
	a, silent := launch(t, "-name", "a", "-keys", name), launch(t, "-name", "b", "-keys", name, "-log", "error")
	silent.line(`b joined at \S+`)
	launch(t, "-name", "c", "-keys", name, "-join", a.line(`a listens on (\S+)`)).line(`a joined at \S+`)
	if err := os.WriteFile(name, []byte(oldKey+"\n"+olderKey), 0o600); err != nil {
		t.Fatal(err)
	}
	a.line(`level=INFO msg="key file reloaded; keys changed" keys=2`)
	if silent.exits(exitOK); silent.errs.String() != "" || strings.Contains(a.errs.String(), "member joined") {
		t.Errorf("too much is logged:\n%s%s", &a.errs, &silent.errs)
	}
}
