package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

// queryTimeout is how long a command waits for the one member that it was given.
const queryTimeout = 5 * time.Second

const askHelp = `
HOST:PORT is the cluster address of any member; the port defaults to 7946. If the cluster is
encrypted, pass -keys with %s.
`

// operands describes the words that a command takes after the address.
type operands struct {
	fewest, most int
	want         string // names the address and them, if there are any
}

// asking reads the command line of a command that asks a running cluster: an address, and its operands.
func (c *command) asking(ctx context.Context, help string, more operands) (from *source, words []string, err error) {
	return c.askingWith(ctx, "its key file or with read-only keys from nekton keys", help, more)
}

// askingWith is asking for a command that says which keys it takes.
func (c *command) askingWith(ctx context.Context, whichKeys, help string, more operands) (from *source, words []string, err error) {
	keys := c.keysFlag("`file` with the keys for an encrypted cluster")
	from = new(source)
	c.Func("label", "the cluster's `label`; says that it uses memberlist's wire protocol, even if empty", func(label string) error {
		from.label = &label
		return nil
	})
	words, err = c.parse(help + fmt.Sprintf(askHelp, whichKeys))
	if err != nil {
		return nil, nil, err
	}
	if len(words) < 1+more.fewest || len(words) > 1+more.most {
		wants := cmp.Or(more.want, "HOST:PORT of a member")
		return nil, nil, usageError{fmt.Errorf("want %s; see nekton %s -help", wants, c.Name())}
	}
	if words[0] == "" {
		return nil, nil, usageError{errors.New("HOST:PORT is empty; check for an unset variable")}
	}
	if *keys != "" {
		if from.cfg.Keys, err = readKeys(ctx, *keys); err != nil {
			return nil, nil, err
		}
	}
	from.cfg.Join = []string{carrier.WithPort(words[0], carrier.DefaultPort)}
	return from, words[1:], nil
}

// askAll asks all members. It fails if the user ends it, since those that were not asked would look dead.
func askAll(ctx context.Context, from *source) (*report.Cluster, error) {
	cluster, err := report.AskAll(ctx, from)
	switch {
	case ctx.Err() != nil:
		return nil, errInterrupted
	case err != nil:
		return nil, unanswered(ctx, from, err)
	}
	return cluster, nil
}

// unanswered turns the error of a failed query into a message with the address, the cause and a hint.
func unanswered(ctx context.Context, from *source, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	text := report.Explain(err)
	if cause := errors.Unwrap(err); cause != nil {
		text = logs.Word(from.cfg.Join[0]) + ": " + strings.TrimPrefix(report.Explain(cause), "nekton: ")
	}
	switch {
	case errors.Is(err, report.ErrHangs):
		text += ", or it is not a nekton node"
	case errors.Is(err, nekton.ErrRefused) && len(from.cfg.Keys) == 0:
		text += "; if the cluster is encrypted, pass its key file with -keys"
	case errors.Is(err, nekton.ErrRefused) && from.client != nil:
		text += "; check that -keys has this cluster's keys: memberlist's wire protocol has no read-only keys"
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
