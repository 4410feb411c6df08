package guides

import (
	"context"
	"net/http"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/status"
)

// startWithProbes starts a node that is ready only while check passes, and serves /cluster/live and /cluster/ready on mux.
func startWithProbes(config nekton.Config, check func(context.Context) error, mux *http.ServeMux) (*nekton.Node, error) {
	config.Check = check // for example, that the local disk is writable
	node, err := nekton.Start(config)
	if err != nil {
		return nil, err
	}
	mux.Handle("/cluster/", status.Handler(node))
	return node, nil
}

// replaceVoter replaces the voter c by d on every node.
func replaceVoter(ctx context.Context, node *nekton.Node) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return node.ChangeVoters(ctx, "a", "b", "d") // after ErrVoters, call it again to continue
}
