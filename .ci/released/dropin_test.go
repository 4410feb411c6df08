package released

import (
	"fmt"
	"regexp"
	"testing"

	today "github.com/nekton-go/nekton/memberlist"
	released "released.invalid/nekton/memberlist"
)

// Queries and fast crash detection add fields to memberlist's wire protocol. They need the default transport, so this test uses real
// sockets.
func TestAReleasedDropInToleratesQueriesAndFastCrashDetection(t *testing.T) {
	t.Setenv("NEKTON_FAST_CRASH_DETECTION", "1")
	log, application := newJournal(t), &peer{heard: map[string]bool{}}
	cfg := released.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.LogOutput, cfg.Delegate = "old", "127.0.0.1", 0, log, application
	first, err := released.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Shutdown()
	var nodes []*today.Memberlist
	for i := range 3 {
		cfg := today.DefaultLANConfig()
		cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.LogOutput = fmt.Sprint("new", i), "127.0.0.1", 0, log
		m, err := today.Create(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		if _, err := m.Join([]string{first.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, m)
	}
	lists := func(n int) func() string {
		return func() string {
			if first.NumMembers() != n || nodes[0].NumMembers() != n || nodes[1].NumMembers() != n {
				return fmt.Sprint(first.Members(), nodes[0].Members(), nodes[1].Members())
			}
			return ""
		}
	}
	until(t, "all list each other", lists(4))

	out, err := command(t, current, "doctor", "-label=", first.LocalNode().Address()).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?s)`+dropInDiagnosis).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}

	log.crash("new2", true)
	_ = nodes[2].Shutdown()
	until(t, "all have detected the crash", lists(3))
	for _, name := range []string{"new0", "new1"} { // the deferred calls of Shutdown are crashes too
		log.crash(name, true)
	}
	application.mu.Lock()
	defer application.mu.Unlock()
	if len(application.heard) > 0 {
		t.Errorf("the application received %v", application.heard)
	}
}
