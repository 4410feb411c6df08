package inspect

import (
	"runtime/debug"
	"testing"
)

func TestTheReleaseIsTheModuleVersionOrTheNameOfTheSource(t *testing.T) {
	const module, pseudo, unversioned = "github.com/nekton-go/nekton", "v0.0.0-20260102030405-0123456789ab", SourceName + " (devel)"
	uses := func(version string, replacement *debug.Module) *debug.BuildInfo {
		return &debug.BuildInfo{
			Main: debug.Module{Path: module + "/cmd", Version: "v9.0.0"},
			Deps: []*debug.Module{{Path: module, Version: version, Replace: replacement}},
		}
	}
	for name, c := range map[string]struct {
		info *debug.BuildInfo
		want string
	}{
		"no build information":    {nil, unversioned},
		"a release":               {uses("v0.4.0", nil), "v0.4.0"},
		"an untagged commit":      {uses(pseudo, nil), pseudo},
		"a workspace":             {uses("(devel)", nil), unversioned},
		"replaced by a directory": {uses("v0.4.0", &debug.Module{Path: "../nekton"}), unversioned},
		"replaced by a fork":      {uses("v0.4.0", &debug.Module{Path: "example.org/fork", Version: "v0.4.1"}), "v0.4.1"},
		"stamped in a checkout":   {&debug.BuildInfo{Main: debug.Module{Path: module, Version: pseudo + "+dirty"}}, pseudo + "+dirty"},
	} {
		if got := releaseIn(c.info); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
