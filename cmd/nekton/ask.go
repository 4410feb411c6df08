package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

// queryTimeout is how long a command waits for the one member that it was given.
const queryTimeout = 5 * time.Second

const askHelp = `
HOST:PORT is where any member listens, whatever program it is. If the cluster is encrypted, -keys
names the file with its keys, or with what nekton keys has printed.
`

// asking reads the command line of a command that asks a running cluster: an address, and so many more words.
func (c *command) asking(ctx context.Context, help string, more int) (cfg nekton.Config, words []string, err error) {
	keys := c.String("keys", "", "`file` with the keys of the cluster, or with keys for readers")
	words, err = c.parse(help + askHelp)
	if err != nil {
		return cfg, nil, err
	}
	if len(words) != 1+more {
		wants := []string{"HOST:PORT of a member", "HOST:PORT of a member, and the name of another one"}[more]
		return cfg, nil, usageError{fmt.Errorf("want %s; see nekton %s -help", wants, c.Name())}
	}
	if words[0] == "" {
		return cfg, nil, usageError{errors.New("HOST:PORT is empty; is a variable not set?")}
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
	cluster, err := report.AskAll(ctx, cfg)
	switch {
	case ctx.Err() != nil:
		return nil, errInterrupted
	case err != nil:
		return nil, unanswered(ctx, cfg, err)
	}
	return cluster, nil
}

// unanswered returns an error as the user should read it.
func unanswered(ctx context.Context, cfg *nekton.Config, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	if isForeign(ctx, cfg, err) {
		err = fmt.Errorf("nekton: %w", errForeign)
	}
	if cause := errors.Unwrap(err); cause != nil {
		err = fmt.Errorf("%s: %w", logs.Word(cfg.Join[0]), cause)
	}
	switch {
	case errors.Is(err, report.ErrHangs):
		return fmt.Errorf("%w, or is no node", err)
	case !errors.Is(err, nekton.ErrRefused):
		return err
	case len(cfg.Keys) == 0:
		return fmt.Errorf("%w; if the cluster is encrypted, -keys has to name the file with its keys", err)
	}
	return fmt.Errorf("%w; does -keys name the keys of this cluster? If it is not encrypted, leave -keys out", err)
}

const membersHelp = `Shows who is in a running cluster, as one of its members sees it.

  nekton members 10.0.0.7:7946
  nekton members 10.0.0.7:7946 -json | jq '.members[].name'
`

// members is nekton members.
func members(ctx context.Context, c *command) error {
	asJSON := c.Bool("json", false, "print all that the member knows, as JSON")
	label := c.String("label", "", "`label` of the cluster, if it speaks memberlist's wire and has one")
	cfg, _, err := c.asking(ctx, membersHelp, 0)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	a, err := cfg.Inspect(ctx, "", report.Question{})
	foreign := errors.Is(err, report.ErrOther)
	if foreign {
		a, err = listForeign(ctx, &cfg, *label)
	}
	if err != nil {
		return unanswered(ctx, &cfg, err)
	}
	if *asJSON {
		b, err := json.MarshalIndent(a, "", "  ")
		if err == nil {
			_, err = fmt.Fprintf(c.out, "%s\n", logs.EscapeJSON(b))
		}
		return err
	}
	rank := []string{report.Failed, report.Suspect, report.Alive, report.Left} // what needs attention comes first
	slices.SortStableFunc(a.Members, func(x, y report.Member) int {
		return cmp.Compare(slices.Index(rank, x.State), slices.Index(rank, y.State))
	})
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NAME\tADDRESS\tSTATE\tFOR\tANSWERS IN\tRELEASE\tPUBLISHES, OR WHY")
	for i := range a.Members {
		m := &a.Members[i]
		name, took, release, last := logs.Word(m.Name), "", "", m.Why.String()
		if m.Name == a.Name {
			name += " *"
		}
		if m.RoundTrip > 0 {
			took = report.Short(m.RoundTrip)
		}
		if last == "" && m.State == report.Alive {
			last = published(m)
		}
		if m.Release != "" {
			release = logs.Word(m.Release)
		}
		since := ""
		if !m.Since.IsZero() {
			since = report.Short(a.Time.Sub(m.Since))
		}
		addr := logs.Word(m.Addr.String()) // an IPv6 zone can be any text
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", name, addr, logs.Word(m.State), since, took, release, cutText(last, 70))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "\n%d alive", a.Alive)
	if a.Name != "" { // behind a forwarded port, nobody knows who answers on memberlist's wire
		fmt.Fprint(c.out, "; * is the one that was asked")
	}
	fmt.Fprint(c.out, ".")
	if len(a.Voters) > 0 {
		fmt.Fprintf(c.out, " It is %sin the majority.", map[bool]string{false: "NOT "}[a.Majority])
	}
	if foreign {
		fmt.Fprint(c.out, "\nThis cluster speaks memberlist's wire, on which nobody can tell since when, or why.")
	}
	if a.Truncated {
		fmt.Fprint(c.out, "\nThe answer reached its size limit, so some values are not shown.")
	}
	if a.Stranger {
		fmt.Fprint(c.out, "\nTo see what they publish, ask from the host of a member.")
	}
	fmt.Fprintln(c.out)
	return nil
}

// published is what a member publishes, as one line.
func published(m *report.Member) string {
	var words []string
	if m.Check != "" {
		words = append(words, "NOT WELL: "+logs.Sentence(m.Check))
	}
	for _, key := range slices.Sorted(maps.Keys(m.Values)) {
		words = append(words, logs.Word(fmt.Sprintf("%s=%v", key, m.Values[key])))
	}
	return strings.Join(words, " ")
}

// cutText cuts a text after so many characters.
func cutText(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return text
}
