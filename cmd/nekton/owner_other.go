//go:build !unix

package main

import "io/fs"

// copyOwner does nothing: on Windows, a new file inherits the permissions of its directory.
func copyOwner(string, fs.FileInfo) error { return nil }
