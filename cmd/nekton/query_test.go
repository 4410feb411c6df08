package main

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
)

// An operator asks an encrypted cluster from a laptop, with a key that can only ask.
func TestAskACluster(t *testing.T) {
	folder := t.TempDir()
	keys, readers := filepath.Join(folder, "keys"), filepath.Join(folder, "readers")
	if err := os.WriteFile(keys, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	secret, err := readKeys(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	others := filepath.Join(folder, "others")
	if err := os.WriteFile(others, []byte("MTIzNDU2Nzg5MGFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Keys: secret, Values: map[string]any{"load": 3}})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	self, _ := node.Member("a")
	at := self.Addr.String()
	code, out, _ := runs(t, "keys", keys)
	if err := os.WriteFile(readers, []byte(out), 0o600); code != 0 || err != nil {
		t.Fatal(code, err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"members", at, "-keys", readers}, 0, "load=3"},
		{[]string{"members", at, "-keys", keys}, 0, "1 alive"},
		{[]string{"members", at, "-keys", keys}, 0, " " + self.Release + " "},
		{[]string{"why", at, "a", "-keys", readers}, 0, "a responded to this query"},
		{[]string{"why", at, "b", "-keys", readers}, 0, "no node has a record of b"},
		{[]string{"members", at}, 1, "pass its key file with -keys"},
		{[]string{"members", at, "-keys", others}, 1, ": key mismatch; check that -keys has this cluster's keys"},
		{[]string{"members"}, 2, "want HOST:PORT of a member"},
		{[]string{"members", ""}, 2, "HOST:PORT is empty"},
		{[]string{"members", "127.0.0.1:1"}, 1, "127.0.0.1:1: connection refused"},
	} {
		code, out, errs := runs(t, c.args...)
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%v: status %d, want %d and %q:\n%s%s", c.args, code, c.code, c.want, out, errs)
		}
	}
	var a report.Answer
	_, out, _ = runs(t, "members", at, "-json", "-keys", readers)
	if json.Unmarshal([]byte(out), &a) != nil || a.Name != "a" || len(a.Keys) != 1 {
		t.Errorf("got %s", out)
	}
}

// nekton keys FILE > readers does not leave an empty file without a word.
func TestKeysForReadersAreThereOrMissed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	for line, want := range map[string]string{"none\n": "has no key", "MDEyMzQ1Njc4OWFiY2RlZg==\n": "closed pipe"} {
		if err := os.WriteFile(file, []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
		read, full := io.Pipe()
		_ = read.Close()
		var errs testkit.Log
		if code := run(t.Context(), []string{"keys", file}, full, &errs); code != exitFailed || !strings.Contains(errs.String(), want) {
			t.Errorf("status %d, want %q: %s", code, want, &errs)
		}
	}
}

// A node that joins nobody is one cluster, and its program wanted another one.
func TestTheDoctorFindsANodeThatHasFoundNobody(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	for _, test := range []struct {
		join []string
		code int
		want string
	}{
		{nil, exitOK, "Healthy: a is the only member."},
		{[]string{"127.0.0.1:1"}, exitFailed, ") has not reached any of its seeds"}, // nothing listens there
	} {
		node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Join: test.join, Logger: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Kill()
		if code, out, errs := runs(t, "doctor", node.Report().Addr.String()); code != test.code || !strings.Contains(out, test.want) {
			t.Errorf("status %d, want %d and %q:\n%s%s", code, test.code, test.want, out, errs)
		}
	}
}

// An operator has mistaken the port. Some programs hang up when a node speaks to them, and web servers wait for more.
func TestOtherProgramsAreNoNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on the real clock")
	}
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	go func() {
		for conn, err := other.Accept(); err == nil; conn, err = other.Accept() {
			_ = conn.Close()
		}
	}()
	once, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		conn, err := once.Accept()
		if _ = once.Close(); err == nil {
			_ = conn.Close()
		}
	}()
	for at, want := range map[string]string{
		once.Addr().String():         ": not a nekton or memberlist node",
		web.Listener.Addr().String(): "overloaded, or it is not a nekton node", other.Addr().String(): ": not a nekton or memberlist node",
	} {
		ctx, stop := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer stop()
		var out, errs testkit.Log
		if code := run(ctx, []string{"members", at}, &out, &errs); code != exitFailed || !strings.Contains(errs.String(), want) {
			t.Errorf("status %d, want %q:\n%s%s", code, want, &out, &errs)
		}
	}
}

// What was not asked yet when the user presses Ctrl-C is not called dead.
func TestAskingEndsWhenItIsToldTo(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, args := range [][]string{{"members"}, {"why", "a"}, {"doctor"}, {"page"}} {
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			conn, err := silent.Accept()
			if stop(); err == nil {
				defer conn.Close()
				_, _ = io.Copy(io.Discard, conn) // until the command hangs up
			}
		}()
		var out, errs testkit.Log
		code := run(ctx, slices.Insert(args, 1, silent.Addr().String()), &out, &errs)
		if want := "nekton " + args[0] + ": interrupted\n"; code != exitFailed || out.String()+errs.String() != want {
			t.Errorf("status %d, want %q:\n%s%s", code, want, &out, &errs)
		}
	}
}

func TestTheDoctorFailsOnlyWhenQuorumIsLost(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	for _, test := range []struct {
		voters       []string
		code         int
		first, later string
	}{
		{[]string{"a"}, exitOK, "Healthy", "One more failure loses quorum: 1 of 1 voter"},
		{[]string{"a", "b", "c"}, exitFailed, "Quorum lost on a: 1 of 3 voters available, 2 needed", "1 of 1 members responded"},
	} {
		node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Voters: test.voters, Logger: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Kill()
		code, out, errs := runs(t, "doctor", node.Report().Addr.String())
		if code != test.code || !strings.HasPrefix(out, test.first) || !strings.Contains(out, test.later) {
			t.Errorf("status %d, want %d, %q and %q:\n%s%s", code, test.code, test.first, test.later, out, errs)
		}
	}
}

func TestTheCauseOfLostQuorumComesBeforeTheSummary(t *testing.T) {
	var out strings.Builder
	cluster := &report.Cluster{Nodes: []report.Reply{{Answer: report.Answer{Name: "a", Voters: []string{"a", "b", "c"}}}}}
	printDiagnosis(&out, cluster, cluster.Findings(nil))
	if !regexp.MustCompile(`(?s)^Not joined: a .*Quorum lost on a.*1 of 1 members responded`).MatchString(out.String()) {
		t.Error(&out)
	}
}
