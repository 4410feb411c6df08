package report

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// generated matches the parts of a name or value that differ between the replicas of one program.
var generated = regexp.MustCompile(strings.Join([]string{
	`^.*:\d+$`,            // an address, or the default name of a node with a port of its own
	`^ip(-\d+){4}(\..*)?`, // a host that is named after its address
	`-[bcdfghjklmnpqrstvwxz2456789]{6,10}-[bcdfghjklmnpqrstvwxz2456789]{5}$`, // the suffix of a pod in a Kubernetes Deployment
	`\b[[:xdigit:]]{8,}(-[[:xdigit:]]{4,})*\b`,                               // a container ID, a hash or a UUID
	`\d+`,
}, "|"))

// anyPart stands for a generated part in a pattern.
const anyPart = "*"

func patternOf(text string) string { return generated.ReplaceAllLiteralString(text, anyPart) }

// A kind is what the replicas of one program have in common: their names and metadata, without the generated parts. A node does not know
// what its members are for, so this is the only evidence that one can take the place of another.
type kind struct {
	name     string
	metadata string
}

// kindOf returns a member's kind, or false if the answer has no evidence of it.
func (a *Answer) kindOf(name string) (kind, bool) {
	m, isListed := a.Sees(name)
	if !isListed || a.Stranger || a.Truncated {
		return kind{}, false
	}
	k := kind{name: patternOf(name)}
	for _, key := range slices.Sorted(maps.Keys(m.Values)) {
		value := patternOf(fmt.Sprint(m.Values[key]))
		if strings.HasPrefix(key, "nekton/") { // the key names a shard group, and the value is this process's state in it
			value = anyPart
		}
		k.metadata += fmt.Sprintf("%q=%q ", key, value)
	}
	return k, k != kind{name: anyPart} // any two containers have such names
}

// addKinds adds the members' metadata to the first answer of AskAll, if the name of a failed member suggests that it has a replacement.
func addKinds(ctx context.Context, from Source, first *Answer) {
	live := map[string]bool{} // by the pattern of the name
	for _, m := range first.Members {
		if m.isLive() {
			live[patternOf(m.Name)] = true
		}
	}
	mayBeReplaced := func(m Member) bool {
		return m.State == Failed && live[patternOf(m.Name)] && !slices.Contains(first.Voters, m.Name)
	}
	if first.Stranger || !slices.ContainsFunc(first.Members, mayBeReplaced) {
		return
	}
	second := ask(ctx, from, "", Question{})
	first.Truncated = first.Truncated || second.Truncated || second.Err != nil
	for i := range first.Members {
		m, _ := second.Sees(first.Members[i].Name)
		first.Members[i].Values = m.Values
	}
}
