package report

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
)

// A program may leave out nodes, also all that have answered.
func TestAClusterWithoutAnswersCanBeRead(t *testing.T) {
	for _, nodes := range [][]Reply{nil, {{Answer: Answer{Name: "a"}, Err: ErrEnded}}} {
		c := &Cluster{Nodes: nodes}
		if found, story := c.Findings(c), c.Why("a"); len(found) != len(nodes) || len(story) == 0 {
			t.Errorf("%v: found %v, and says %q", nodes, found, story)
		}
	}
}

// Whatever a node answers, the sentences about it are lines that a terminal can show.
func FuzzSentences(f *testing.F) {
	f.Add(`{"name":"a","members":[{"name":"b","state":"failed","why":{"accusers":["c"]}}],"changes":[{"member":"b","what":"failed"}]}`,
		`{"name":"b","alone":true,"settings":{"x\u001b":"1"},"voters":["a","\n"],"refused":[{"reason":"key mismatch","cause":"\r"}]}`)
	f.Add(`{"name":"\u0007","late":9000000000,"unmet":[{"name":"\n"}],"members":[{"name":"\u0007","check":"\r"},{"path":"no long"}]}`, `{}`)
	f.Add(`{"name":"a","voters":["a","b"],"conflictingVoters":["\r"],"members":[{"name":"b","state":"failed"}]}`,
		`{"name":"b","voters":["b"],"majority":true,"missingVoters":["\n"],"members":[{"name":"a","state":"failed"}]}`)
	f.Add(`{"name":"a","shards":[{"group":"\r","placed":["\n"],"absentVoters":["b"],"key":{"owner":"\n"},"waits":[{"cause":"\r"},
		{"cause":"failing key","member":"\n","examples":["\u001b"],"detail":"\u001b","overdue":true}]}]}`, `{"name":"b"}`)
	f.Fuzz(func(t *testing.T, a, b string) {
		c := &Cluster{Nodes: make([]Reply, 2)}
		if json.Unmarshal([]byte(a), &c.Nodes[0].Answer) != nil || json.Unmarshal([]byte(b), &c.Nodes[1].Answer) != nil {
			return
		}
		lines := []string{c.Quorum()}
		for _, found := range c.Findings(c) {
			lines = append(lines, found.String(), found.Do)
			if len(found.Members) == 0 {
				t.Errorf("no members in %+v", found)
			}
		}
		for _, g := range c.Shards() {
			lines = append(lines, g.String(), g.ExplainKey(a))
			for _, w := range g.Waits {
				lines = append(lines, w.String())
			}
		}
		for _, r := range c.Nodes {
			lines = append(lines, c.Why(r.Name)...)
			for _, m := range r.Members {
				lines = append(lines, c.Why(m.Name)...)
			}
		}
		for _, line := range lines {
			if strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
				t.Errorf("%q", line)
			}
		}
	})
}
