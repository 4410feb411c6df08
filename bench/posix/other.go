//go:build !unix

package posix

import (
	"math"
	"os"
	"syscall"
)

// Sending one of these signals returns an error.
const (
	Pause  = syscall.Signal(-1)
	Resume = syscall.Signal(-2)
)

// CPUSeconds returns NaN, which cannot be taken for a measurement.
func CPUSeconds() float64 { return math.NaN() }

// OwnGroup returns the default attributes.
func OwnGroup() *syscall.SysProcAttr { return nil }

// KillGroup kills only the process itself.
func KillGroup(p *os.Process) error { return p.Kill() }
