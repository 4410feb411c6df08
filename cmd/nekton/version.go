package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// version names the build of this program, for reports of bugs. The commit is only known where git was when it was built.
func version() string {
	release, commit := "(unknown version)", ""
	if info, ok := debug.ReadBuildInfo(); ok {
		release = info.Main.Version
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				commit = ", commit " + s.Value
			}
		}
	}
	return fmt.Sprintf("nekton %s%s, %s %s/%s", release, commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
