package memberlist

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
)

// fastCrashDetection is the environment variable that enables fast crash detection. It is not a field of Config, because the
// application's code has to compile with memberlist too.
const fastCrashDetection = "NEKTON_FAST_CRASH_DETECTION"

// detectsCrashes reports whether the node uses fast crash detection, which relies on direct TCP connections to every member. A custom
// Transport may close a connection, or refuse one, while the member is alive.
func (m *Memberlist) detectsCrashes() (bool, error) {
	value := cmp.Or(os.Getenv(fastCrashDetection), "0")
	on, err := strconv.ParseBool(value)
	if err != nil {
		return false, fmt.Errorf("environment variable %s is %q, want 1 or 0", fastCrashDetection, value)
	}
	if !on {
		return false, nil
	}
	var obstacle string
	switch c := m.config; {
	case c.Transport != nil:
		obstacle = "Transport is set"
	case c.DisableTcpPings:
		obstacle = "DisableTcpPings is set"
	case c.DisableTcpPingsForNode != nil:
		obstacle = "DisableTcpPingsForNode is set"
	case c.ProbeInterval <= 0:
		obstacle = "ProbeInterval is zero"
	default:
		m.log.Info("fast crash detection is on")
		return true, nil
	}
	m.log.Warn("fast crash detection stays off despite " + fastCrashDetection + ", because Config." + obstacle)
	return false, nil
}
