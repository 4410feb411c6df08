package guides

import (
	"context"
	"log"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/transport"
)

func TestTheOverviewShowsMembersValuesAndQuorum(t *testing.T) {
	testkit.SkipIfShort(t)
	var nodes sync.WaitGroup
	defer nodes.Wait()
	addrs := freeAddrs(t, 2)
	keyFile := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keyFile, []byte("q1w2e3r4t5y6u7i8o9p0aA==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(name, addr, role string, out *testkit.Log) (stop func()) {
		ctx, stop := context.WithCancel(t.Context())
		nodes.Go(func() {
			if err := overview(ctx, log.New(out, "", 0), name, addr, keyFile, addrs, role); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
		return stop
	}
	var a, b testkit.Log
	stopA := start("a", addrs[0], "web", &a)
	defer stopA()
	stopB := start("b", addrs[1], "cache", &b)
	defer stopB()
	await := func(out *testkit.Log, text string) {
		testkit.Eventually(t, text, func() bool { return out.Count(text) > 0 })
	}
	await(&b, "a joined map[role:web]")
	await(&a, "b joined map[role:cache]")
	await(&a, "quorum: true")
	stopB()
	await(&a, "b gone: left map[role:cache] quorum: false")
}

// freeAddrs returns loopback addresses whose ports were free a moment ago.
func freeAddrs(t *testing.T, n int) (addrs []string) {
	for range n {
		socket, err := transport.Listen(t.Context(), nil, "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		addrs = append(addrs, socket.LocalAddr().String())
	}
	return addrs
}
