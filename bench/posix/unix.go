//go:build unix

package posix

import (
	"os"
	"syscall"
)

// These signals pause and resume a process.
const (
	Pause  = syscall.SIGSTOP
	Resume = syscall.SIGCONT
)

// CPUSeconds returns the CPU time of this process.
func CPUSeconds() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // It cannot fail with these arguments.
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
}

// OwnGroup returns the attributes that start a process in a new process group.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// KillGroup kills a process that was started with OwnGroup, and its descendants.
func KillGroup(p *os.Process) error { return syscall.Kill(-p.Pid, syscall.SIGKILL) }
