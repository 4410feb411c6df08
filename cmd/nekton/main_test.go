package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// runs runs the program within this process.
func runs(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr testkit.Log
	code = run(t.Context(), args, &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

func TestInvalidArgumentsAreExplained(t *testing.T) {
	for _, test := range []struct {
		args string
		want string
	}{
		{"", "nekton COMMAND -help"},
		{"dmeo", `unknown command "dmeo"`},
		{"demo -interval 1ms", "want at least 50ms"},
		{"demo -interval soon", "see nekton demo -help"},
		{"demo -fast", "not defined: -fast"},
		{"demo now", `unexpected argument "now"`},
		{"agent -set red", "want key=value"},
		{"agent 127.0.0.1:7402", "use -join 127.0.0.1:7402"},
		{"agent -networks 127.0.0.1,10.0.0.0/40", "10.0.0.0/40"}, // and not the first
		{"agent -networks ,", "want prefixes such as 10.0.0.0/8"},
		{"agent -log loud", "see nekton agent -help"},
		{"sim -nodes 3", "the default scenario needs at least 4 nodes"},
		{"lab crahs", `unknown scenario "crahs"`},
		{"lab -listen 0.0.0.0:7901", "want a loopback address"},
	} {
		code, _, errs := runs(t, strings.Fields(test.args)...)
		if code != exitUsage || !strings.Contains(errs, test.want) {
			t.Errorf("nekton %s: exits with %d and says %q, want %d and %q", test.args, code, errs, exitUsage, test.want)
		}
	}
}

func TestHelp(t *testing.T) {
	for command, want := range map[string]string{"": "nekton sim", "demo": "-plain", "agent": "-voters names", "sim": "kill",
		"lab": "-listen address"} {
		if code, out, errs := runs(t, strings.Fields(command+" -help")...); code != exitOK || !strings.Contains(out, want) || errs != "" {
			t.Errorf("%s: exits with %d; %q is missing in\n%s%s", command, code, want, out, errs)
		}
	}
}

func TestHelpForACommand(t *testing.T) {
	if code, out, _ := runs(t, "help", "agent"); code != exitOK || !strings.Contains(out, "-voters names") {
		t.Errorf("exits with %d:\n%s", code, out)
	}
}

func TestTheVersionIsPrinted(t *testing.T) {
	for _, flag := range []string{"version", "-v", "--version"} {
		if code, out, _ := runs(t, flag); code != exitOK || !strings.HasPrefix(out, "nekton ") || !strings.Contains(out, runtime.Version()) {
			t.Errorf("%s: exits with %d: %s", flag, code, out)
		}
	}
}

func TestAVersionThatIsNoReleaseGetsAName(t *testing.T) {
	const pseudo = "v0.0.0-20260102030405-0123456789ab+dirty"
	for version, want := range map[string]string{
		"": inspect.SourceName + " (devel)", "(devel)": inspect.SourceName + " (devel)", pseudo: inspect.SourceName + " (" + pseudo + ")",
		"v0.4.0": "v0.4.0",
	} {
		if got := named(version); got != want {
			t.Errorf("%q is shown as %q, want %q", version, got, want)
		}
	}
}

// A user types nekton sim -, or names a pipe to which nobody writes, and then presses Ctrl-C.
func TestNoCommandWaitsForInputAfterItIsToldToEnd(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("pipes have no names there")
	}
	pipe, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func(before *os.File) { os.Stdin = before }(os.Stdin)
	os.Stdin = pipe
	name := fmt.Sprintf("/dev/fd/%d", pipe.Fd())
	for _, args := range [][]string{{"sim", "-"}, {"sim", name}, {"keys", name}, {"agent", "-keys", name}} {
		ctx, stop := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer stop()
		code := make(chan int, 1)
		var out, errs testkit.Log
		go func() { code <- run(ctx, args, &out, &errs) }()
		select {
		case got := <-code:
			if got != exitFailed || !strings.Contains(errs.String(), "interrupted") {
				t.Errorf("%q: exit %d, %s", args, got, &errs)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("%q still waits", args)
		}
	}
	_ = write.Close()
}

func TestTheDemoIsSeen(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	code, out, errs := runs(t, "demo")
	story := regexp.MustCompile(`(?s)is the leader, and each shard has one owner.* handed over [1-9]\d* shards` +
		`.* as the leader; [1-9]\d* shards moved.*All 11 steps passed`)
	if code != exitOK || !story.MatchString(out) || strings.Contains(out, "\x1b") {
		t.Errorf("exits with %d: %s\n%s", code, errs, out)
	}
}

func TestAnInterruptedDemoFails(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	var out, errs testkit.Log
	if code := run(ctx, []string{"demo"}, &out, &errs); code != exitFailed || !strings.Contains(errs.String(), "interrupted in step") {
		t.Errorf("exits with %d: %s\n%s", code, errs.String(), out.String())
	}
}

// The error names the step that has failed, and what was missing.
func TestADemoThatFailsSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t.Context(), &board{out: &testkit.Log{}, suspects: map[[2]string]bool{}}, 100*time.Millisecond)
		s.board.steps = []step{{"form", "", false, func(s *story) (string, error) {
			return "", s.until("pigs fly", span{high: time.Second}, func() string { return "pigs walk" })
		}}}
		if err := s.tell(); err == nil || err.Error() != "step 1 (form) failed: timed out after 33s waiting until pigs fly: pigs walk" {
			t.Error(err)
		}
	})
}
