//go:build !linux

package keyfile

// isReadOnly is for containers, which run on Linux.
func isReadOnly(string) bool { return false }
