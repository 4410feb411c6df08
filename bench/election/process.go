package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// A process is a child process. A nil one has never been started.
type process struct {
	cmd    *exec.Cmd
	input  io.Writer
	exited chan struct{} // closed after its last report
}

// startProcess starts a command, and calls handle for each report that it prints.
func startProcess(cmd *exec.Cmd, handle func(report)) (*process, error) {
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, input: input, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		decoder := json.NewDecoder(output)
		for {
			var r report
			if decoder.Decode(&r) != nil {
				break
			}
			handle(r)
		}
		_ = cmd.Wait() // most processes end by a signal
	}()
	return p, nil
}

func (p *process) isRunning() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

func (p *process) signal(s syscall.Signal) {
	_ = p.cmd.Process.Signal(s) // fails only if it has exited
}

// stopTimeout is how long a process has to exit before it is killed.
const stopTimeout = 20 * time.Second

// stop sends a signal if the process is running, and waits for it to exit.
func (p *process) stop(s syscall.Signal) {
	if p.isRunning() {
		p.signal(s)
		defer time.AfterFunc(stopTimeout, func() { p.signal(syscall.SIGKILL) }).Stop()
		<-p.exited
	}
}

// cpuTime returns the user and system time so far: fields 14 and 15 of proc_pid_stat(5).
func (p *process) cpuTime() (time.Duration, error) {
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	var user, system int64
	_, err = fmt.Sscan(strings.Join(strings.Fields(string(stat))[13:15], " "), &user, &system)
	return time.Duration(user+system) * tick, err
}
