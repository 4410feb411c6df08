package guides

import (
	"context"
	"log/slog"

	"github.com/nekton-go/nekton"
)

// logFailures logs why members fail, and which voters are missing when quorum is lost.
func logFailures(ctx context.Context, node *nekton.Node, log *slog.Logger) {
	for event := range node.Events(ctx) {
		switch {
		case event.Kind == nekton.Gone && event.Member.State == nekton.Failed:
			log.Warn("member failed", "member", event.Member.Name, "reason", event.Member.Why)
		case event.Kind == nekton.MajorityLost:
			_, missing := node.Voters()
			log.Error("quorum lost", "missing", missing)
		}
	}
}
