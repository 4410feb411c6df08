package interop

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	nekton "github.com/nekton-go/nekton/memberlist"
)

// A silentDelegate sends no messages, and counts those that it receives.
type silentDelegate struct{ messages atomic.Int32 }

func (d *silentDelegate) NotifyMsg([]byte)              { d.messages.Add(1) }
func (*silentDelegate) NodeMeta(int) []byte             { return nil }
func (*silentDelegate) GetBroadcasts(int, int) [][]byte { return nil }
func (*silentDelegate) LocalState(bool) []byte          { return nil }
func (*silentDelegate) MergeRemoteState([]byte, bool)   {}

// warnings returns the warnings and errors in the log.
func (l *log) warnings() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return regexp.MustCompile(`\[(WARN|ERR)\].*`).FindAllString(l.text.String(), -1)
}

func TestTheCommandsWorkOnAMixedCluster(t *testing.T) {
	command, keys := filepath.Join(t.TempDir(), "nekton"), filepath.Join(t.TempDir(), "keys")
	if out, err := exec.Command("go", "build", "-C", "../../cmd", "-o", command, "./nekton").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	key := []byte("0123456789abcdef")
	if err := os.WriteFile(keys, []byte(base64.StdEncoding.EncodeToString(key)), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Run("plain", func(t *testing.T) { testCommands(t, command, nil, "") })
	t.Run("key and label", func(t *testing.T) { testCommands(t, command, key, "reef", "-keys", keys) })
}

func testCommands(t *testing.T, command string, key []byte, label string, flags ...string) {
	t.Setenv("NEKTON_FAST_CRASH_DETECTION", "1")
	logs, delegate := new(log), new(silentDelegate)
	run := func(status int, want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), command, slices.Concat(args, flags)...)
		out, _ := cmd.CombinedOutput()
		t.Logf("nekton %s\n%s", strings.Join(args, " "), out)
		if got := cmd.ProcessState.ExitCode(); got != status || !regexp.MustCompile(want).Match(out) {
			t.Errorf("exit status %d, want %d and %q", got, status, want)
		}
	}

	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput, c.SecretKey, c.Label, c.Delegate = "theirs", "127.0.0.1", 0, logs, key, label, delegate
	theirs, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	defer theirs.Shutdown()
	seed := theirs.LocalNode().Address()
	run(0, `theirs \* .* memberlist\n`, "members", seed, "-label", label)
	run(1, "only nekton members works", "doctor", seed, "-label", label)

	var ours []*nekton.Memberlist
	for _, name := range []string{"ours-1", "ours-2", "ours-3"} {
		c := nekton.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput, c.SecretKey, c.Label, c.Delegate = name, "127.0.0.1", 0, logs, key, label, delegate
		m, err := nekton.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		if _, err := m.Join([]string{seed}); err != nil {
			t.Fatal(err)
		}
		ours = append(ours, m)
	}
	lists := func(n int) func() string {
		return func() string {
			if theirs.NumMembers() != n || ours[0].NumMembers() != n || ours[1].NumMembers() != n {
				return "the lists differ"
			}
			return ""
		}
	}
	eventually(t, time.Minute, lists(4))
	entries := [][]string{{seed, "-label", label}, {ours[0].LocalNode().Address(), "-label", label}}
	if label == "" {
		entries[1] = entries[1][:1] // a node of the drop-in needs no flag
	}
	for _, entry := range entries {
		run(0, `(?s)ours-2 [^\n]*\(devel\).*theirs [^\n]* memberlist\n.*4 alive`, append([]string{"members"}, entry...)...)
		run(0, `(?s)Healthy: 3 members.*theirs.*runs memberlist`, append([]string{"doctor"}, entry...)...)
	}
	if warned := logs.warnings(); len(warned) > 0 || delegate.messages.Load() > 0 {
		t.Errorf("%d messages reached the delegates, and the logs have %q", delegate.messages.Load(), warned)
	}
	if label == "" {
		return // the rest takes ten seconds, and one cluster is enough for it
	}

	_ = ours[2].Shutdown()
	eventually(t, time.Minute, lists(3))
	run(0, `connection refused`, "why", seed, "ours-3", "-label", label)
	run(1, `Process exited: ours-3`, "doctor", seed, "-label", label)
	if complaints := logs.complaints(); len(complaints) > 0 {
		t.Error(complaints)
	}
}
