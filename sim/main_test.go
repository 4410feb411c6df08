package sim

import (
	"runtime/debug"
	"testing"
)

// Simulated clusters make much garbage and keep little, so the collector would run all the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
