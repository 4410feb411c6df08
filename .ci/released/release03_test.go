//go:build go1.25 && 702c98e7

package released

// lacksFixes says that a release repairs no broadcasts over TCP, and neither passes on features nor reads those that are passed on.
func lacksFixes(r release) bool { return r == old }
