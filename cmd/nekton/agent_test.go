package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
)

// A process is a nekton agent that runs within the test.
type process struct {
	t         *testing.T
	stop      func()
	out, errs testkit.Log
	code      chan int
}

func launch(t *testing.T, args ...string) *process {
	ctx, stop := context.WithCancel(t.Context())
	p := &process{t: t, stop: stop, code: make(chan int, 1)}
	go func() {
		p.code <- run(ctx, append([]string{"agent", "-listen", "127.0.0.1:0"}, args...), &p.out, &p.errs)
	}()
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("%q:\n%s%s", args, p.out.String(), p.errs.String())
		}
	})
	return p
}

// line waits for a line that the process prints, and returns what is in parentheses.
func (p *process) line(pattern string) string {
	p.t.Helper()
	for range 3000 {
		if found := regexp.MustCompile(`(?m)` + pattern + `$`).FindStringSubmatch(p.out.String() + p.errs.String()); found != nil {
			return found[len(found)-1]
		}
		time.Sleep(10 * time.Millisecond)
	}
	p.t.Fatalf("no line %s", pattern)
	return ""
}

func (p *process) exits(want int) {
	p.t.Helper()
	p.stop()
	if code := <-p.code; code != want {
		p.t.Errorf("exits with %d, want %d", code, want)
	}
}

func TestAgentsMeetAndPart(t *testing.T) {
	a := launch(t, "-name", "a", "-set", "colour=red", "-voters", "a, b,", "-metrics", "127.0.0.1:0")
	seed, scrape := a.line(`a listens on (\S+)`), a.line(`metrics are on (\S+)`)
	b := launch(t, "-name", "b", "-join", seed, "-set", "colour=blue", "-set", "size=2", "-set", "title=\x1b[2J", "-voters", "a,b")
	a.line(`b joined at 127\.0\.0\.1:\d+`)
	a.line(`b publishes colour=blue size=2 "title=\\x1b\[2J"`) // which would clear the screen
	a.line(`a gained the majority: alive are \[a b\], missing \[\]`)
	b.line(`a publishes colour=red`)
	response, err := http.Get(scrape)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if page, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(page), `nekton_members{node="a",state="alive"} 2`) {
		t.Errorf("%s: %v\n%s", scrape, err, page)
	}
	b.exits(exitOK)
	a.line(`b left`)
	a.line(`a lost the majority: alive are \[a\], missing \[b\]`)
	a.exits(exitOK)
}

func TestFlagsGiveAnAgentTheTimingOfItsWorkers(t *testing.T) {
	settingsAt := func(addr string) map[string]string {
		_, out, errs := runs(t, "members", "-json", addr)
		var answer report.Answer
		if err := json.Unmarshal([]byte(out), &answer); err != nil {
			t.Fatal(err, errs)
		}
		return answer.Settings
	}
	timing := nekton.WAN()
	timing.ForgivenPause = 45 * time.Second
	timing.NoIdleStreams = true
	worker, err := nekton.Start(nekton.Config{Name: "worker", Listen: "127.0.0.1:0", Timing: timing, Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Kill()
	self, _ := worker.Member("worker")
	want := settingsAt(self.Addr.String())
	agent := launch(t, "-forgiven-pause", "45s", "-wan", "-no-idle-streams")
	if got := settingsAt(agent.line(`listens on (\S+)`)); !maps.Equal(got, want) {
		t.Errorf("with the flags, the settings are %v, want %v", got, want)
	}
	if got := settingsAt(launch(t).line(`listens on (\S+)`)); maps.Equal(got, want) {
		t.Errorf("without them, the settings are also %v", got)
	}
}

// A member may publish 1 MiB under each of many keys. The lines stay short, and tell of every change.
func TestLongValuesAreCutInLines(t *testing.T) {
	other, err := nekton.Start(nekton.Config{Name: "other", Listen: "127.0.0.1:0",
		Values: map[string]any{"v": make([]any, nekton.MaxValue-8)}})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	self, _ := other.Member("other")
	a := launch(t, "-name", "a", "-join", self.Addr.String())
	a.line(`other publishes "v=\[<nil> <nil> .{100,200}"… and 6\d{6} bytes more`)
	for i := range 2 {
		_ = other.Set("v", fmt.Sprint(strings.Repeat("x", 1000), i))
		a.line(fmt.Sprintf(`(?s:(.*v=x{200}… and 801 bytes more\n){%d})`, i+1))
	}
}

// A name or a value that reads like an event is quoted.
func TestNobodyImitatesLines(t *testing.T) {
	a := launch(t, "-name", "a", "-voters", "x,db-1 failed")
	b := launch(t, "-name", "db-1 failed", "-join", a.line(`a listens on (\S+)`), "-set", "load=1 role=leader")
	a.line(`"db-1 failed" publishes "load=1 role=leader"`)
	b.exits(exitOK)
	a.line(`"db-1 failed" left`)
}

// A full pipe keeps no agent from leaving.
func TestAnAgentLeavesThoughNobodyReadsItsLines(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	a := launch(t, "-name", "a")
	read, write := io.Pipe()
	ctx, stop := context.WithCancel(t.Context())
	code := make(chan int)
	go func() {
		code <- run(ctx, []string{"agent", "-name", "b", "-listen", "127.0.0.1:0", "-join", a.line(`a listens on (\S+)`)}, write, &a.errs)
	}()
	if _, err := read.Read(make([]byte, 1000)); err != nil { // the first line, and no more
		t.Fatal(err)
	}
	a.line(`b joined at \S+`)
	stop()
	if got := <-code; got != exitOK {
		t.Errorf("exits with %d", got)
	}
	a.line(`b left`)
	_ = read.Close()
}

// TestMain is the command nekton itself for tests that need a process of its own.
func TestMain(m *testing.M) {
	if os.Getenv("TEST_AS_NEKTON") != "" {
		main()
	}
	os.Exit(m.Run())
}

// nekton agent | head does not look like a failure to the others.
func TestAnAgentLeavesWhenItsPipeIsClosed(t *testing.T) {
	other, err := nekton.Start(nekton.Config{Name: "other", Listen: "127.0.0.1:0", Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Kill()
	agent := exec.Command(os.Args[0], "agent", "-name", "a", "-listen", "127.0.0.1:0", "-join", other.Report().Addr.String())
	agent.Env = append(os.Environ(), "TEST_AS_NEKTON=yes")
	var stderr strings.Builder
	agent.Stderr = &stderr
	lines, err := agent.StdoutPipe()
	if err == nil {
		err = agent.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = agent.Process.Kill() }()
	for e := range other.Events(t.Context()) {
		switch {
		case e.Member.Name != "a":
		case e.Kind == nekton.Joined:
			_ = lines.Close()
			_ = other.Set("colour", "red") // which it wants to print
		case e.Kind == nekton.Gone:
			if err := agent.Wait(); err != nil || e.Member.State != nekton.Left {
				t.Errorf("it has %v, and ends with %v", e.Member.State, err)
			}
			if !strings.Contains(stderr.String(), "pipe on standard output is closed") {
				t.Errorf("it does not say why: %s", &stderr)
			}
			return
		}
	}
}

func TestAnAgentWhoseDepartureNobodyConfirms(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on the real clock")
	}
	other, err := nekton.Start(nekton.Config{Name: "other", Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	self, _ := other.Member("other")
	a := launch(t, "-name", "a", "-join", self.Addr.String())
	a.line(`other joined at \S+`)
	other.Kill()
	silent, err := net.Listen("tcp", self.Addr.String()) // now the address accepts connections, and never answers
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a.exits(exitUnheard)
}

func TestAnAgentThatCannotRun(t *testing.T) {
	a := launch(t, "-name", "a")
	inUse := "address already in use"
	if runtime.GOOS == "windows" {
		inUse = syscall.Errno(10048).Error() // WSAEADDRINUSE
	}
	if code, _, errs := runs(t, "agent", "-listen", a.line(`listens on (\S+)`)); code != exitFailed || !strings.Contains(errs, inUse) {
		t.Errorf("exits with %d: %s", code, errs)
	}
	// A supervisor starts it again and again. So it must not become a member first, and fail for the others each time.
	taken := strings.TrimPrefix(launch(t, "-name", "b", "-metrics", "127.0.0.1:0").line(`metrics are on (\S+)/metrics`), "http://")
	if code, out, errs := runs(t, "agent", "-name", "c", "-listen", "127.0.0.1:0", "-metrics", taken); code != exitFailed || out != "" {
		t.Errorf("exits with %d: %s%s", code, out, errs)
	}
}

// hangUp sends SIGHUP to all agents.
func hangUp(t *testing.T) {
	t.Helper()
	if self, err := os.FindProcess(os.Getpid()); err != nil || self.Signal(syscall.SIGHUP) != nil {
		t.Fatal("cannot send a signal to this process")
	}
}

func TestEmptyFlagsAreLogged(t *testing.T) {
	a := launch(t, "-name", "a", "-voters", "", "-voters-file", "")
	a.line(`.*-voters-file is empty.*`)
	a.line(`.*-voters is empty, so the node never has quorum.*`)
	launch(t, "-name", "b", "-join", "").line(`.*-join is empty, so the node has no seeds.*`)
}

// All lists may have spaces and a comma at their end.
func TestNetworksAreReadAsPeopleWriteThem(t *testing.T) {
	launch(t, "-name", "a", "-networks", "10.0.0.0/8, 127.0.0.1,").line(`a listens on \S+`)
}

func TestAnEmptyKeysFlagIsAUsageError(t *testing.T) {
	for _, args := range [][]string{{"agent", "-listen", "127.0.0.1:0"}, {"members", "127.0.0.1:0"}, {"forget", "127.0.0.1:0", "a"}} {
		if code, _, errs := runs(t, append(args, "-keys", "")...); code != exitUsage || !strings.Contains(errs, "unset variable") {
			t.Errorf("%q exits with %d: %s", args, code, errs)
		}
	}
}

func TestSlipsInFlagsGetTrueMessages(t *testing.T) {
	for line, want := range map[string]string{
		"-wan|false": "write -wan=false", "-forgiven-pause|30": "with a unit", "-name|a|localhost:0": "use -join localhost:0",
		"-voters|a,|b,|c": "items of -voters", "-voters=a|b": "items of -voters", "-voters|a,b|localhost:0": "use -join",
		"-voters|a b c": "mistyped", "-voters|a;b;c": "mistyped", "-voters|[a,b,c]": "mistyped", "-voters|a\nb": "mistyped",
	} {
		code, _, errs := runs(t, append([]string{"agent", "-listen", "127.0.0.1:0"}, strings.Split(line, "|")...)...)
		if code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("%q exits with %d: %s", line, code, errs)
		}
	}
}

func TestAKeyInPlaceOfItsFileIsNotPrinted(t *testing.T) {
	const key = "q1W2e3/4t5Y6u7i8o9p0aA=="
	for _, given := range []string{key, "# ours\n" + key + "\n", key + "," + oldKey} {
		for _, args := range [][]string{
			{"agent", "-keys"}, {"agent", "-keys", "keys"}, {"doctor", "127.0.0.1:0", "-keys"}, {"keys"}, {"keygen"}, {"rotate", "1"},
		} {
			code, out, errs := runs(t, append(args, given)...)
			if code == exitOK || strings.Contains(out+errs, key[:6]) || !strings.Contains(errs, "looks like a key") {
				t.Errorf("%q exits with %d: %s%s", args, code, out, errs)
			}
		}
	}
}

// A running cluster switches encryption on step by step, each step at all nodes.
func TestKeysFollowTheirFile(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes there")
	}
	const key = "MDEyMzQ1Njc4OWFiY2RlZg=="
	file := filepath.Join(t.TempDir(), "keys")
	write := func(mode os.FileMode, lines ...string) {
		t.Helper()
		if err := os.WriteFile(file+"+", []byte("# keys\n"+strings.Join(lines, "\n")+"\n"), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+"+", file); err != nil {
			t.Fatal(err)
		}
	}
	write(0o644, key)
	if code, _, errs := runs(t, "agent", "-keys", file); code != exitFailed ||
		!strings.Contains(errs, "accessible to all users") || strings.Contains(errs, key) {
		t.Errorf("exits with %d: %s", code, errs)
	}
	if code, _, errs := runs(t, "agent", "-keys", filepath.Dir(file)); code != exitFailed || !strings.Contains(errs, "is a directory") {
		t.Errorf("exits with %d: %s", code, errs)
	}
	write(0o600, "none", key)
	a := launch(t, "-name", "a", "-keys", file)
	seed := a.line(`a listens on (\S+)`)
	b := launch(t, "-name", "b", "-keys", file, "-join", seed)
	b.line(`a joined at \S+`)
	write(0o600, "rubbish!")
	a.line(`.*keeping the current keys.*line 2 is not base64.*`)
	write(0o600, key)
	a.line(`.*keys changed.*keys=1`)
	b.line(`.*keys changed.*keys=1`)
	hangUp(t)
	a.line(`.*keys are unchanged.*`)

	// A node without the key cannot join, and one with it can.
	launch(t, "-name", "stranger", "-join", seed).line(`.*cannot reach any other member; retrying.*`)
	secret, _ := base64.StdEncoding.DecodeString(key)
	c, err := nekton.Start(nekton.Config{Name: "c", Listen: "127.0.0.1:0", Join: []string{seed}, Keys: [][]byte{secret}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b.line(`c joined at \S+`)
	if strings.Contains(a.out.String(), "stranger") || strings.Contains(a.out.String(), "failed") {
		t.Error("a stranger came in, or somebody was lost")
	}
	write(0o600, "none")
	a.line(`.*encryption is disabled.*`)
}
