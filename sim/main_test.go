package sim

import (
	"runtime/debug"
	"testing"
)

// Simulations allocate heavily but have a small live heap, so the garbage collector would run constantly at its default setting.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
