package lab

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// sources says where the code is that does what the page shows, as file and line: swim/probe/probe.go#L108. The program
// asks the compiler's tables, so that no line gets old.
func sources() map[string]string {
	all := map[string]string{}
	for name, function := range map[string]any{
		"probe":     (*probe.Prober).Tick,
		"answer":    (*probe.Prober).Receive,
		"apply":     (*member.Table).Apply,
		"suspicion": member.Config.SuspicionTimeout,
		"expire":    (*member.Table).Expire,
		"refused":   (*member.Table).Refused,
		"distrust":  (*member.Table).Distrust,
		"take back": (*member.Table).TakeBack,
		"met":       (*member.Table).Met,
		"piggyback": (*gossip.Queue[string]).Take,
		"round":     (*gossip.Rounds).Round,
		"push-pull": (*swim.Core).PushPull,
		"leave":     (*swim.Core).Leave,
		"heal":      (*repair.Repairer).Seek,
		"core":      (*swim.Core).Receive,
	} {
		f := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
		file, line := f.FileLine(f.Entry())
		_, pkg, _ := strings.Cut(f.Name(), module+"/")
		pkg = pkg[:strings.LastIndex(pkg, "/")+1] + strings.SplitN(pkg[strings.LastIndex(pkg, "/")+1:], ".", 2)[0]
		all[name] = fmt.Sprintf("%s#L%d", path.Join(pkg, path.Base(strings.ReplaceAll(file, `\`, "/"))), line)
	}
	return all
}

// release is the tag or branch of the repository that has the code of this program: lines move from release to release.
func release() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "main"
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path == module && strings.HasPrefix(m.Version, "v") && !strings.ContainsAny(m.Version, "-+") { // those are commits
			return m.Version
		}
	}
	return "main"
}

const module = "github.com/nekton-go/nekton"
