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

// skipIfShort keeps an expensive test out of the README's test command. CI runs it.
func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
}
