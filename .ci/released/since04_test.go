//go:build go1.25 && !fc4bf6f && !c6911a8 && !702c98e7

package released

// lacksFixes is false since the fourth release, which repairs broadcasts over TCP and passes on features.
func lacksFixes(release) bool { return false }
