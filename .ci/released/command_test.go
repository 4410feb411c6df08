package released

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// command is the program nekton of a release. The script run has built both.
func command(t *testing.T, r release, args ...string) *exec.Cmd {
	t.Helper()
	path := os.Getenv(map[release]string{old: "NEKTON_RELEASED", current: "NEKTON_TODAY"}[r])
	if path == "" {
		t.Fatal("run this by .ci/released/run")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, path, args...)
}

// status returns with what a command exits.
func status(t *testing.T, err error) int {
	t.Helper()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if exit == nil {
		return 0
	}
	return exit.ExitCode()
}

var (
	commandLine = regexp.MustCompile(`(?m)^  nekton ([a-z]+) `)
	seriesLine  = regexp.MustCompile(`(?m)^(nekton_.*) \S+$`)
	nodeLabel   = regexp.MustCompile(`node="[^"]*"`)
	flagLine    = regexp.MustCompile(`(?m)^  (-\S+)( \S+)?$`)
	preset      = regexp.MustCompile(`\(default (.*)\)`)
)

// flags returns the flags of a command, each with its default.
func flags(t *testing.T, r release, name string) map[string]string {
	t.Helper()
	help, err := command(t, r, name, "-help").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, help)
	}
	all := map[string]string{}
	found := flagLine.FindAllSubmatchIndex(help, -1)
	for i, at := range found {
		end := len(help)
		if i+1 < len(found) {
			end = found[i+1][0]
		}
		text := "takes no value"
		if at[4] >= 0 {
			text = "takes a value"
		}
		if d := preset.FindSubmatch(help[at[1]:end]); d != nil {
			text += ", default " + string(d[1])
		}
		all[string(help[at[2]:at[3]])] = text
	}
	return all
}

func TestCommandTakesAllFlags(t *testing.T) {
	help, err := command(t, old, "help").Output()
	if err != nil {
		t.Fatal(err)
	}
	compared := 0
	for _, line := range commandLine.FindAllSubmatch(help, -1) {
		name := string(line[1])
		today := flags(t, current, name)
		for flag, was := range flags(t, old, name) {
			compared++
			if now := today[flag]; now == "" {
				t.Errorf("nekton %s has no %s any more", name, flag)
			} else if now != was {
				t.Errorf("nekton %s %s: %s; it was: %s", name, flag, now, was)
			}
		}
	}
	if compared < 20 {
		t.Errorf("only %d flags were found in the help of the release:\n%s", compared, help)
	}
}

// sameStatus checks that the commands of both releases exit with the same status, and returns it.
func sameStatus(t *testing.T, args ...string) int {
	t.Helper()
	was, now := status(t, command(t, old, args...).Run()), status(t, command(t, current, args...).Run())
	if now != was {
		t.Errorf("nekton %q exits with %d; it was %d", args, now, was)
	}
	return now
}

// The scenario files of the release still parse, and their expectations still hold.
func TestCommandPlaysReleasedScenarios(t *testing.T) {
	for _, name := range []string{"crash", "cut-off", "farewell", "join", "partition", "probe", "refutation"} {
		file := filepath.Join(os.Getenv("NEKTON_RELEASED_TREE"), "sim", "stories", name+".txt")
		if out, err := command(t, current, "sim", file).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// Today's command exits as the released one does, whatever that is.
func TestCommandExitsWithTheSameStatus(t *testing.T) {
	for _, args := range [][]string{
		{}, {"help"}, {"-h"}, {"nothing"},
		{"demo", "-help"}, {"demo", "-interval", "1ms"}, {"demo", "-fast"}, {"demo", "now"},
		{"agent", "--help"}, {"agent", "-set", "red"}, {"agent", "-log", "loud"}, {"agent", "now"}, {"agent", "-networks", "10"},
		{"agent", "-keys", "/nowhere"}, {"agent", "-listen", "127.0.0.1:99999"}, {"agent", "-listen", "127.0.0.1:0", "-name", "\n"},
		{"sim", "-nodes", "3"}, {"sim", "-nodes", "8", "-loss", "5%", "-set", "ProbeInterval=2s"}, {"sim", "-set", "Nothing=1"},
		{"sim", "-list"}, {"sim", "memberlist-157"}, {"sim", "nothing"}, {"sim", "-random", "5", "-from", "7"}, {"sim", "-seed", "7", "-packets"},
		{"sim", "start a,b", "wait 1s", "expect a hold b alive"}, {"sim", "-trace", "start a,b", "expect a hold b dead"},
		{"sim", "-random", "20", "-set", "ProbeInterval=0s", "-shrink", "10"},
	} {
		sameStatus(t, args...)
	}
}

// An agent is a running process.
type agent struct {
	*testing.T
	*exec.Cmd
	release
	lines *bufio.Scanner
	said  string
}

// startAgent gives the agents of both releases the same flags.
func startAgent(t *testing.T, r release, name, keys, join string) *agent {
	a := &agent{T: t, release: r}
	a.Cmd = command(t, r, "agent", "-name", name, "-listen", "127.0.0.1:0", "-join", join, "-cluster", "c", "-keys", keys,
		"-networks", "127.0.0.0/8", "-set", "colour="+name, "-voters", "a,b", "-metrics", "127.0.0.1:0", "-log", "error")
	a.Stderr = t.Output()
	out, err := a.StdoutPipe()
	if err == nil {
		err = a.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	a.lines = bufio.NewScanner(out)
	return a
}

// says waits for a line, and returns what is in parentheses.
func (a *agent) says(line string) string {
	a.Helper()
	pattern := regexp.MustCompile(`(?m)` + line + `$`)
	for {
		if found := pattern.FindStringSubmatch(a.said); found != nil {
			return found[len(found)-1]
		}
		if !a.lines.Scan() {
			a.Fatalf("the agent of %s release has not said %q, but\n%s", a.release, line, a.said)
		}
		a.said += a.lines.Text() + "\n"
	}
}

// get returns the status and the body of one of the agent's HTTP routes.
func (a *agent) get(path string) (status int, body []byte) {
	a.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(a.says(`metrics are on (http://\S+)/metrics`) + path)
	if err == nil {
		defer response.Body.Close()
		body, err = io.ReadAll(response.Body)
	}
	if err != nil {
		a.Fatal(err)
	}
	return response.StatusCode, body
}

// metrics returns the names of nekton's series, with their labels.
func (a *agent) metrics() map[string]bool {
	a.Helper()
	_, body := a.get("/metrics")
	all := map[string]bool{}
	for _, series := range seriesLine.FindAllSubmatch(body, -1) {
		all[nodeLabel.ReplaceAllString(string(series[1]), "node")] = true
	}
	if len(all) == 0 {
		a.Fatalf("the agent of %s release serves no metrics of nekton:\n%s", a.release, body)
	}
	return all
}

// ends tells an agent to end, and checks with what it exits.
func (a *agent) ends(want int) {
	a.Helper()
	err := a.Process.Signal(syscall.SIGTERM)
	if got := status(a.T, errors.Join(err, a.Wait())); got != want {
		a.Errorf("the agent of %s release exits with %d, want %d", a.release, got, want)
	}
}

// keyFile writes a file that only its owner can read, and returns its name.
func keyFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Agents of both releases are one cluster on real sockets. They take the same flags, the same file of keys and the
// same signals, print the same lines, and exit with the same status.
func TestAgentsOfBothReleases(t *testing.T) {
	keys := keyFile(t, "# the first one encrypts\n"+base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))+"\nnone\n")
	for _, order := range [][2]release{{old, current}, {current, old}} {
		a := startAgent(t, order[0], "a", keys, "")
		seed := a.says(`a listens on (\S+)`)
		b := startAgent(t, order[1], "b", keys, seed)
		a.says(`b joined at \S+`)
		a.says(`b publishes colour=b(?: nekton/agent=true)?`) // 0.16 shows an agent's mark
		a.says(`a gained the majority: alive are \[a b\], missing \[\]`)
		b.says(`a joined at \S+`) // or it would have nobody to tell that it leaves
		served := map[release]map[string]bool{a.release: a.metrics(), b.release: b.metrics()}
		for series := range served[old] {
			if !served[current][series] {
				t.Errorf("/metrics no longer has %s", series)
			}
		}
		b.ends(0)
		a.says(`b left`)

		c := startAgent(t, order[1], "c", keys, seed)
		a.says(`c joined at \S+`)
		_ = c.Process.Signal(syscall.SIGSTOP)
		if _, err := syscall.Wait4(c.Process.Pid, nil, syscall.WUNTRACED, nil); err != nil { // until it has stopped
			t.Fatal(err)
		}
		a.ends(3) // since nobody confirms its departure
		_ = c.Process.Kill()
		_ = c.Wait()
	}
}
