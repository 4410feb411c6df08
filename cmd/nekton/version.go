package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/nekton-go/nekton/internal/inspect"
)

// version names the build of this program, for reports of bugs. The commit is only known where git was when it was built.
func version() string {
	release, commit := "", ""
	if info, ok := debug.ReadBuildInfo(); ok {
		release = info.Main.Version
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				commit = ", commit " + s.Value
			}
		}
	}
	return fmt.Sprintf("nekton %s%s, %s %s/%s", named(release), commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// named puts the name of the source tree before a module version that is not a release.
func named(version string) string {
	switch {
	case !strings.HasPrefix(version, "v"):
		return inspect.SourceName + inspect.Devel
	case strings.Contains(version, "-"): // a pseudo-version: an untagged commit
		return inspect.SourceName + " (" + version + ")"
	}
	return version
}
