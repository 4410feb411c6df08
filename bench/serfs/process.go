package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
)

// A process has some agents.
type process struct {
	*exec.Cmd
	prefix string // of their names
	addr   string // of the first one
	in     io.Writer
	out    *bufio.Scanner
}

// startProcess starts agents. fast is the value of NEKTON_FAST_CRASH_DETECTION, which memberlist ignores.
func startProcess(program, prefix string, agents int, fast bool) (*process, error) {
	p := &process{Cmd: exec.Command(program, "agents", prefix, fmt.Sprint(agents)), prefix: prefix}
	p.Stderr, p.Env = os.Stderr, append(os.Environ(), fmt.Sprint("NEKTON_FAST_CRASH_DETECTION=", fast))
	in, err := p.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := p.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.Start(); err != nil {
		return nil, err
	}
	p.in, p.out = in, bufio.NewScanner(out)
	p.out.Buffer(nil, 1<<20)
	p.addr, err = p.answer()
	return p, err
}

func (p *process) answer() (string, error) {
	if !p.out.Scan() {
		return "", fmt.Errorf("the process of %s has ended", p.prefix)
	}
	if text, wrong := strings.CutPrefix(p.out.Text(), "error: "); wrong {
		return "", fmt.Errorf("%s: %s", p.prefix, text)
	}
	return p.out.Text(), nil
}

// do has the agents do something, see group.do.
func (p *process) do(what ...any) (answer string, err error) {
	if _, err = fmt.Fprintln(p.in, what...); err != nil {
		return "", err
	}
	return p.answer()
}

func (p *process) end() {
	_ = p.Process.Kill()
	_ = p.Wait()
}

func endAll(processes []*process) {
	for _, p := range processes {
		p.end()
	}
}

// all has all processes do something at the same time.
func all(processes []*process, what ...any) (answers []string, err error) {
	answers, errs := make([]string, len(processes)), make([]error, len(processes))
	var group sync.WaitGroup
	for i, p := range processes {
		group.Go(func() { answers[i], errs[i] = p.do(what...) })
	}
	group.Wait()
	return answers, errors.Join(errs...)
}
