package memberlist

// fastCrashDetection is the environment variable that enables fast crash detection. It is not a field of Config, because the
// application's code has to compile with memberlist too.
const fastCrashDetection = "NEKTON_FAST_CRASH_DETECTION"

// detectsCrashes reports whether the node uses fast crash detection, which relies on direct TCP connections to every member. A custom
// Transport may close a connection, or refuse one, while the member is alive.
func (m *Memberlist) detectsCrashes() (bool, error) {
	on, err := isEnabled(fastCrashDetection, false)
	if !on {
		return false, err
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
