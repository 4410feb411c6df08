package status

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// A row is a line of the member table.
type row struct {
	Name      string   `json:"name"`
	State     string   `json:"state"` // a state of package report, or one of the two below
	Addr      string   `json:"addr"`
	Version   string   `json:"version"`
	RoundTrip float64  `json:"roundTrip"` // from the queried node, in milliseconds; 0 if unknown
	Voter     bool     `json:"voter"`
	Domain    string   `json:"domain"` // its cluster domain in package gossip
	Problems  []string `json:"problems"`

	Unreachable bool `json:"unreachable"` // it has failed without a sign of a crash, and its host does not respond either
	refused     bool // its host refused connections when it failed
}

// States that only the table has.
const (
	partitioned = "partitioned" // it is running, on a side of a network partition that has no quorum
	absent      = "absent"      // it is a voter or a known node of package gossip, and no node lists it
)

// memberRows returns a row for each name, each voter and each known node. States are those that the queried node sees.
func memberRows(all *report.Cluster, names []string, findings []report.Finding) []row {
	first, rows := &all.Nodes[0], map[string]*row{}
	names = slices.Concat(names, first.Voters)
	for _, d := range first.Domains {
		names = append(names, d.Nodes...)
	}
	for _, name := range names {
		_, votes := slices.BinarySearch(first.Voters, name)
		rows[name] = &row{Name: name, State: absent, Voter: votes, Domain: first.DomainOf(name).Name, Problems: []string{}}
	}
	for i := range slices.Backward(all.Nodes) { // the queried node comes last, and prevails
		for _, m := range all.Nodes[i].Members {
			if r := rows[m.Name]; r != nil {
				r.State, r.Addr, r.Version = m.State, m.Addr.String(), cmp.Or(m.Release, r.Version)
				r.refused = r.refused || m.Why != nil && m.Why.Refused
				if i == 0 && m.State == report.Alive {
					r.RoundTrip = float64(m.RoundTrip.Microseconds()) / 1000
				}
			}
		}
	}
	for _, f := range findings {
		for _, name := range f.Members {
			if r := rows[name]; r != nil && !f.Note && f.Kind != report.QuorumLost && f.Kind != report.Partition {
				r.addProblem(f.Kind)
			}
		}
	}
	for i := range all.Nodes {
		if r := rows[all.Nodes[i].Name]; r != nil {
			r.addReply(&all.Nodes[i], findKind(findings, report.Partition))
		}
	}
	for _, f := range findings { // last, because it does not explain a missing reply
		for _, name := range f.Members {
			if r := rows[name]; r != nil && f.Kind == report.Flapping {
				r.addProblem(f.Kind)
			}
		}
	}
	if replaced := findKind(findings, report.Replaced); replaced != nil {
		for _, name := range replaced.Members {
			if r := rows[name]; r != nil {
				r.Unreachable = false // it is no sign of a partition
			}
		}
	}
	current := currentMembers(all)
	for name, r := range rows {
		isWaiting := slices.Equal(r.Problems, []string{exited}) // a node that waits for its domain has no sockets
		isOutOfService := !first.DomainOf(name).Active && (isWaiting || r.State == report.Failed)
		isOnlyListed := first.Provider == types.QUORUM_PROVIDER_NOOP.String() && !current[name]
		if isOutOfService || isOnlyListed {
			r.Problems, r.Unreachable = []string{}, false
		}
	}
	table := make([]row, 0, len(rows))
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		table = append(table, *rows[name])
	}
	return table
}

// addReply completes a row with the member's own reply. partition is nil if there is none.
func (r *row) addReply(reply *report.Reply, partition *report.Finding) {
	if reply.Err != nil {
		r.Unreachable = r.State == report.Failed && !r.refused && errors.Is(reply.Err, report.ErrNoHost)
		if len(r.Problems) == 0 && !errors.Is(reply.Err, report.ErrWire) {
			r.addProblem(note(reply))
		}
		return
	}
	if partition != nil {
		if _, cutOff := slices.BinarySearch(partition.Members, r.Name); cutOff {
			r.State = partitioned
		} else if r.State == report.Failed { // for the queried node, which is the one that is cut off
			r.State = report.Alive
		}
	}
	if len(reply.Voters) > 0 && !reply.Majority && reply.DomainOf(reply.Name).Active {
		r.addProblem("no quorum")
	}
}

func (r *row) addProblem(problem string) {
	if !slices.Contains(r.Problems, problem) {
		r.Problems = append(r.Problems, problem)
	}
}

// findKind returns the first finding of a kind, or nil.
func findKind(findings []report.Finding, kind string) *report.Finding {
	if i := slices.IndexFunc(findings, func(f report.Finding) bool { return f.Kind == kind }); i >= 0 {
		return &findings[i]
	}
	return nil
}

// leaseHolders returns the holder with the highest fencing token that any node reports for each lease, sorted by lease.
func leaseHolders(all *report.Cluster) []report.Lease {
	latest := map[string]report.Lease{}
	for i := range all.Nodes {
		for _, l := range all.Nodes[i].Leases {
			if l.Token >= latest[l.Name].Token {
				latest[l.Name] = l
			}
		}
	}
	leases := slices.AppendSeq([]report.Lease{}, maps.Values(latest))
	slices.SortFunc(leases, func(a, b report.Lease) int { return cmp.Compare(a.Name, b.Name) })
	leases = leases[:min(len(leases), mostLeases)]
	for i := range leases {
		if !utf8.ValidString(leases[i].Name) { // a browser would show all invalid bytes alike
			leases[i].Name = strconv.Quote(leases[i].Name)
		}
	}
	return leases
}
