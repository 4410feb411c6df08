//go:build !(linux || darwin || freebsd || netbsd || openbsd)

package main

import "os"

// tryLock does nothing, because package syscall has no flock here.
func tryLock(*os.File) bool { return true }
