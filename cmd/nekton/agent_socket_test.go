//go:build unix

package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// Under systemd, standard output is a socket of the log service.
func TestAnAgentOutlivesItsLogSocket(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	other, err := nekton.Start(nekton.Config{Name: "other", Listen: "127.0.0.1:0", Logger: quiet()})
	must(err)
	defer other.Kill()
	seed := other.Report().Addr.String()
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	must(err)
	must(syscall.Close(ends[0]))
	socket := os.NewFile(uintptr(ends[1]), "socket")
	defer socket.Close()

	agent := exec.CommandContext(ctx, os.Args[0], "agent", "-name", "a", "-listen", "127.0.0.1:0", "-log", "info", "-join", seed)
	agent.Env = append(os.Environ(), "TEST_AS_NEKTON=yes")
	agent.Stdout = socket
	stderr, err := agent.StderrPipe()
	must(err)
	must(agent.Start())
	defer func() { cancel(); _ = agent.Wait() }()
	lines := bufio.NewScanner(stderr)
	await := func(text string) {
		for !strings.Contains(lines.Text(), text) {
			if !lines.Scan() {
				t.Fatalf("the agent has ended without logging %q", text)
			}
		}
	}
	await("the agent keeps running")
	late, err := nekton.Start(nekton.Config{Name: "late", Listen: "127.0.0.1:0", Join: []string{seed}, Logger: quiet()})
	must(err)
	defer late.Kill()
	await("member=late")
}
