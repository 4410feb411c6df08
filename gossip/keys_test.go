package gossip_test

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

func testKey(name string) []byte {
	sum := sha256.Sum256([]byte(name))
	return sum[:]
}

func TestKeysAreIntroducedAndRotatedInARunningCluster(t *testing.T) {
	playSites(t, func(s *sites) {
		s.start(fiveNodes()...)
		a, b := testKey("a"), testKey("b")
		for step, keys := range [][][]byte{{nil, a}, {a, nil}, {a}, {a, b}, {b, a}, {b}} {
			for name, g := range s.nodes {
				s.must(g.SetKeys(keys...))
				g.UpdateSelf("step", step)
				time.Sleep(15 * time.Second)
				s.allAreUp()
				if got := s.nodes["e1"].GetStoreKeyValue("step")[g.NodeId()].Value; got != step {
					s.Errorf("in step %d, %s publishes %v", step, name, got)
				}
				if a, _ := g.Inspect(s.Context(), "", report.Question{}); int(a.EncryptionStep) != min(step+1, 3) {
					s.Errorf("in step %d, %s reports the step %d", step, name, a.EncryptionStep)
				}
			}
		}
		s.expect(s.log.String(), "accepting unencrypted", "!rejected", "!member failed")
		client := nekton.Config{Network: s.Host("admin"), Join: []string{"e1"}, Keys: nekton.ReaderKeys(b)}
		s.expect(s.doctor(client), "5 of 5 voters", "!problem")
		for _, client.Keys = range [][][]byte{nil, {a}} {
			if _, err := client.Inspect(s.Context(), "", report.Question{}); !errors.Is(err, nekton.ErrRefused) {
				s.Errorf("a query without the key returns %v", err)
			}
		}
	})
}

func TestMemberlistsProtocolIsNoWayAroundTheKeys(t *testing.T) {
	for _, wasMember := range []bool{false, true} {
		t.Run(fmt.Sprint("wasMember=", wasMember), func(t *testing.T) {
			play(t, func(w *world) {
				keys := [][]byte{testKey("a")}
				if wasMember {
					keys = [][]byte{nil, testKey("a")}
				}
				g, err := gossip.NewNode(gossip.Config{Name: "1", Listen: at("1"), Cluster: "cluster", GossipVersion: w.version, Keys: keys})
				if err != nil {
					w.Fatal(err)
				}
				w.nodes["1"] = gossip.On(w.network, g, &w.old)
				w.start("1")
				w.list("1", "9")
				old := w.original("9", "1")
				exchange := func(key types.StoreKey, want bool) {
					g.UpdateSelf(key, 1)
					old.set(key, 9)
					time.Sleep(5 * time.Minute)
					sent, read, listed := old.value("1", key) == 1, w.value("1", "9", key) == 9, len(g.GetNodes()) == 2
					if sent != want || read != want || listed != want {
						w.Errorf("%s, was a member: %v: sent %v, read %v, listed %v", key, wasMember, sent, read, listed)
					}
				}
				exchange("before", wasMember)
				time.Sleep(time.Millisecond) // between two exchanges
				if err := g.SetKeys(testKey("a")); err != nil {
					w.Fatal(err)
				}
				exchange("after", false)
				if refused := g.Stats().Refused; refused["not encrypted"] == 0 || !wasMember && w.old.Load() > 0 {
					w.Errorf("it has refused %v, and sent %d packets of memberlist", refused, w.old.Load())
				}
			})
		})
	}
}

func TestKeysAreNeverPrinted(t *testing.T) {
	key := testKey("a")
	c := gossip.Config{Name: "a", Keys: [][]byte{key}}
	g, err := gossip.NewNode(c)
	if err != nil {
		t.Fatal(err)
	}
	var logged testkit.Log
	slog.New(slog.NewJSONHandler(&logged, nil)).Info("start", "config", c)
	if logged.Count("Keys:1") != 1 {
		t.Errorf("logged %s", logged.String())
	}
	for _, verb := range []string{"%v", "%+v", "%s", "%x"} {
		for _, x := range []any{c, &c, g} {
			if strings.Contains(fmt.Sprintf(verb, x), fmt.Sprintf(verb, key)) {
				t.Errorf("%s of a %T prints the key", verb, x)
			}
		}
	}
}

func TestANodeFollowsItsKeyFileWhileItRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "keys")
		write := func(name string) {
			if err := os.WriteFile(file, []byte(base64.StdEncoding.EncodeToString(testKey(name))), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var network nektontest.Network
		config := gossip.Config{Name: "a", KeyFile: file, Network: network.Host("a"), Logger: slog.New(slog.DiscardHandler)}
		if _, err := gossip.NewNode(config); !errors.Is(err, nekton.ErrConfig) {
			t.Errorf("without the file: %v", err)
		}
		write("first")
		g, err := gossip.NewNode(config)
		if err != nil {
			t.Fatal(err)
		}
		hasOnly := func(name string) {
			t.Helper()
			for _, other := range []string{"first", "second"} {
				client := nekton.Config{Network: network.Host("admin"), Keys: [][]byte{testKey(other)}}
				if _, err := client.Inspect(t.Context(), "a", report.Question{}); (err == nil) != (other == name) {
					t.Errorf("the file has the %s key, and a query with the %s returns %v", name, other, err)
				}
			}
		}
		for range 2 { // the second time, the file changes while the node is stopped
			write("first")
			if err := g.Start(types.GossipStartConfiguration{}); err != nil {
				t.Fatal(err)
			}
			hasOnly("first")
			write("second")
			time.Sleep(3 * time.Second)
			hasOnly("second")
			if err := g.Stop(0); err != nil {
				t.Fatal(err)
			}
		}
	})
}
