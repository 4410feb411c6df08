package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

// queryTimeout is how long a command waits for the one member that it was given.
const queryTimeout = 5 * time.Second

const askHelp = `
HOST:PORT is the cluster address of any member; the port defaults to 7946. If the cluster is
encrypted, pass -keys with its key file or with read-only keys from nekton keys.
`

// asking reads the command line of a command that asks a running cluster: an address, and so many more words.
func (c *command) asking(ctx context.Context, help string, more int) (cfg nekton.Config, words []string, err error) {
	keys := c.String("keys", "", "`file` with the cluster's keys, or with read-only keys")
	words, err = c.parse(help + askHelp)
	if err != nil {
		return cfg, nil, err
	}
	if len(words) != 1+more {
		wants := []string{"HOST:PORT of a member", "HOST:PORT of any member and the NAME of the member to explain"}[more]
		return cfg, nil, usageError{fmt.Errorf("want %s; see nekton %s -help", wants, c.Name())}
	}
	if words[0] == "" {
		return cfg, nil, usageError{errors.New("HOST:PORT is empty; check for an unset variable")}
	}
	if *keys != "" {
		if _, cfg.Keys, err = readKeys(ctx, *keys); err != nil {
			return cfg, nil, err
		}
	}
	if _, _, bad := net.SplitHostPort(words[0]); bad != nil {
		words[0] = net.JoinHostPort(strings.Trim(words[0], "[]"), "7946")
	}
	cfg.Join = words[:1]
	return cfg, words[1:], nil
}

// askAll asks all members. It fails if the user ends it, since those that were not asked would look dead.
func askAll(ctx context.Context, cfg *nekton.Config) (*report.Cluster, error) {
	cluster, err := report.AskAll(ctx, clusterLearner{cfg})
	switch {
	case ctx.Err() != nil:
		return nil, errInterrupted
	case err != nil:
		return nil, unanswered(ctx, cfg, err)
	}
	return cluster, nil
}

// A clusterLearner takes the cluster name from the first answer, which [report.AskAll] awaits before it sends any other query. A query
// that times out is followed by a plain ping. Without the name, a paused node would log that as rejected traffic when it resumes.
type clusterLearner struct{ *nekton.Config }

// Inspect is part of [report.Source].
func (l clusterLearner) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := l.Config.Inspect(ctx, address, q)
	if err == nil && address == "" && q.Of == "" {
		l.Cluster = a.Settings["Cluster"]
	}
	return a, err
}

// unanswered turns the error of a failed query into a message with the address, the cause and a hint.
func unanswered(ctx context.Context, cfg *nekton.Config, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	if isForeign(ctx, cfg, err) {
		err = fmt.Errorf("nekton: %w", errForeign)
	}
	text := report.Explain(err)
	if cause := errors.Unwrap(err); cause != nil {
		text = logs.Word(cfg.Join[0]) + ": " + strings.TrimPrefix(report.Explain(cause), "nekton: ")
	}
	switch {
	case errors.Is(err, report.ErrHangs):
		text += ", or it is not a nekton node"
	case errors.Is(err, nekton.ErrRefused) && len(cfg.Keys) == 0:
		text += "; if the cluster is encrypted, pass its key file with -keys"
	case errors.Is(err, nekton.ErrRefused):
		text += "; check that -keys has this cluster's keys, or omit it if the cluster is not encrypted"
	}
	return errors.New(text)
}

// printJSON prints a value as indented JSON that is safe to show in a terminal.
func printJSON(w io.Writer, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err == nil {
		_, err = fmt.Fprintf(w, "%s\n", logs.EscapeJSON(b))
	}
	return err
}
