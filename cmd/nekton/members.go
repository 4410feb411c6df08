package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const membersHelp = `Lists the members of a running cluster and the holders of its leases, as one node sees them.

  nekton members 10.0.0.7:7946
  nekton members 10.0.0.7:7946 -json | jq '.members[].name'
`

// members is nekton members.
func members(ctx context.Context, c *command) error {
	asJSON := c.Bool("json", false, "print the node's whole report as JSON")
	from, _, err := c.asking(ctx, membersHelp, operands{})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	a, err := from.members(ctx)
	if err != nil {
		return unanswered(ctx, from, err)
	}
	if *asJSON {
		return printJSON(c.out, a)
	}
	if err := printMembers(c.out, &a); err != nil {
		return err
	}
	if err := printDomains(c.out, &a); err != nil {
		return err
	}
	if err := printLeases(c.out, a.Leases); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "\n%d alive.", a.Alive)
	if a.Name != "" { // a memberlist node behind a forwarded port cannot be identified
		fmt.Fprint(c.out, " * marks the queried node.")
	}
	if len(a.Voters) > 0 {
		fmt.Fprintf(c.out, " It has %squorum.", map[bool]string{false: "NO "}[a.Majority])
	}
	if !a.DomainOf(a.Name).Active {
		fmt.Fprint(c.out, " Its domain is inactive.")
	}
	if a.Began.IsZero() {
		fmt.Fprint(c.out, "\nThe queried node answers only on memberlist's wire protocol, which reports neither ages nor reasons.")
	}
	if a.Truncated {
		fmt.Fprint(c.out, "\nThe response reached its size limit, so some metadata or leases are not shown.")
	}
	if a.Stranger {
		fmt.Fprint(c.out, "\nMetadata is hidden, and so are lease holders. To see them, run this command on a member's host.")
	}
	fmt.Fprintln(c.out)
	return nil
}

// printMembers prints the member table, with the members that need attention first.
func printMembers(out io.Writer, a *report.Answer) error {
	rank := []string{report.Failed, report.Suspect, report.Alive, report.Left, absent}
	rows := slices.Concat(a.Members, absentNodes(a)) // a copy, since the methods of a need them sorted by name
	slices.SortStableFunc(rows, func(x, y report.Member) int {
		return cmp.Or(cmp.Compare(slices.Index(rank, x.State), slices.Index(rank, y.State)), cmp.Compare(y.Failures, x.Failures))
	})
	header := "NAME\tADDRESS\tSTATE\tAGE\tRTT\tVERSION\tMETADATA"
	anyZones := slices.ContainsFunc(a.Members, func(m report.Member) bool { return m.Zone != "" })
	if anyZones {
		header += "\tZONE"
	}
	if hasDomains(a) {
		header += "\tDOMAIN"
	}
	statuses := peerStatuses(a)
	if len(statuses) > 0 {
		header += "\tSTATUS"
	}
	anyFailures := slices.ContainsFunc(a.Members, func(m report.Member) bool { return m.Failures > 0 })
	if anyFailures {
		header += "\tFAILURES"
	}
	if slices.ContainsFunc(a.Members, func(m report.Member) bool { return reason(&m, a.Name) != "" }) {
		header += "\tREASON"
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, header)
	for i := range rows {
		m := &rows[i]
		name, age, rtt, version := logs.Word(m.Name), "", "", ""
		if m.Name == a.Name {
			name += " *"
		}
		if !m.Since.IsZero() {
			age = report.Short(a.Time.Sub(m.Since))
		}
		if m.RoundTrip > 0 {
			rtt = report.Short(m.RoundTrip)
		}
		if m.Release != "" {
			version = logs.Sentence(m.Release)
		} else if m.Foreign {
			version = "memberlist"
		}
		addr := logs.Word(m.Addr.String()) // an IPv6 zone can be any text
		if m.State == absent {
			addr = ""
		}
		cells := []string{name, addr, logs.Word(m.State), age, rtt, version, metadata(m.Values)}
		if anyZones {
			cells = append(cells, logs.Word(m.Zone))
		}
		if hasDomains(a) {
			cells = append(cells, logs.Word(a.DomainOf(m.Name).Name))
		}
		if len(statuses) > 0 {
			cells = append(cells, statuses[m.Name])
		}
		if anyFailures {
			cells = append(cells, failures(m))
		}
		fmt.Fprintln(w, strings.Join(append(cells, reason(m, a.Name)), "\t"))
	}
	_ = w.Flush() // a strings.Builder does not fail
	for line := range strings.Lines(table.String()) {
		if _, err := fmt.Fprintln(out, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// absent is the state of a known node of package gossip that is not in the member list.
const absent = "absent"

func absentNodes(a *report.Answer) (rows []report.Member) {
	for _, d := range a.Domains {
		for _, name := range d.Nodes {
			if _, isListed := a.Sees(name); !isListed {
				rows = append(rows, report.Member{Name: name, State: absent})
			}
		}
	}
	return rows
}

// peerStatuses returns the statuses of the peers that a node of package gossip does not show as UP.
func peerStatuses(a *report.Answer) map[string]string {
	statuses := map[string]string{}
	for _, name := range a.PeersDown {
		statuses[name] = "DOWN"
	}
	for _, name := range a.PeersSuspectDown {
		statuses[name] = "SUSPECT_DOWN"
	}
	return statuses
}

// hasDomains reports whether the answer is from a node of package gossip that has named cluster domains.
func hasDomains(a *report.Answer) bool {
	return slices.ContainsFunc(a.Domains, func(d report.Domain) bool { return d.Name != "" })
}

// printDomains prints the table of cluster domains, if there are any.
func printDomains(out io.Writer, a *report.Answer) error {
	if !hasDomains(a) {
		return nil
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nDOMAIN\tSTATE\tVOTERS ALIVE")
	for _, d := range a.Domains {
		state := "inactive"
		if d.Active {
			state = "active"
		}
		fmt.Fprintf(w, "%s\t%s\t%d of %d\n", logs.Word(d.Name), state, d.VotersAlive, d.Voters)
	}
	present, missing := a.CountVoters()
	fmt.Fprintf(w, "\n%s counts %d of %d voters, and needs %d.\n", logs.Word(a.Provider), len(present), len(present)+len(missing),
		a.VotersNeeded)
	return w.Flush()
}

// printLeases prints the table of lease holders, if there are any.
func printLeases(out io.Writer, leases []report.Lease) error {
	if len(leases) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nLEASE\tHOLDER (HINT)\tTOKEN")
	for _, l := range leases {
		fmt.Fprintf(w, "%s\t%s\t%d\n", logs.Word(l.Name), logs.Word(l.Holder), l.Token)
	}
	return w.Flush()
}

// reason returns why the observer sees a member as suspect or failed, or else the error of the member's health check.
func reason(m *report.Member, observer string) string {
	if why := m.Why.Describe(observer); why != "" || m.Check == "" {
		return why
	}
	return "health check failing: " + logs.Sentence(m.Check)
}

// failures returns a text such as "8 in 30 min (flapping)", or "" for a member without recent failures.
func failures(m *report.Member) string {
	if m.Failures == 0 {
		return ""
	}
	text := fmt.Sprintf("%d in %s", m.Failures, report.Short(report.FailureWindow))
	if m.IsFlapping() {
		text += " (flapping)"
	}
	return text
}

// metadataWidth is the width of the metadata column, in characters.
const metadataWidth = 70

// metadata returns as many key=value pairs as fit in the column, and counts the rest. Only the first pair is ever truncated. It
// omits the keys of nekton's own packages.
func metadata(values map[string]any) string {
	var line string
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(key string) bool { return strings.HasPrefix(key, "nekton/") })
	for i, key := range keys {
		pair := logs.Word(fmt.Sprintf("%s=%v", key, withoutExponents(values[key])))
		switch length := utf8.RuneCountInString(line + pair); {
		case i == 0 && length > metadataWidth:
			line = string([]rune(pair)[:metadataWidth-1]) + "…"
		case i == 0:
			line = pair
		case length < metadataWidth:
			line += " " + pair
		default:
			return fmt.Sprintf("%s (+%d more)", line, len(keys)-i)
		}
	}
	return line
}

// withoutExponents returns a copy of a decoded JSON value that %v prints with plain digits. JSON decodes integers as float64.
func withoutExponents(value any) any {
	switch v := value.(type) {
	case float64:
		if size := math.Abs(v); size >= 1 && size < 1e21 {
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = withoutExponents(v[i])
		}
		return list
	case map[string]any:
		object := make(map[string]any, len(v))
		for key := range v {
			object[key] = withoutExponents(v[key])
		}
		return object
	}
	return value
}
