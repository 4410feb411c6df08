package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

func TestMembersListsLeaseHolders(t *testing.T) {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	at := node.Report().Addr.String()
	var none strings.Builder
	if err := printLeases(&none, nil); err != nil || none.Len() > 0 {
		t.Errorf("%v; a table of no leases:\n%s", err, &none)
	}
	node.AnnounceLease("jobs", 1798246280153)
	node.AnnounceLease("x\x1b[2J", 7)
	node.AnnounceLease("x\x80", 8)
	node.AnnounceLease("x\x81", 9)
	const table = `
LEASE       HOLDER (HINT)  TOKEN
jobs        a              1798246280153
"x\x1b[2J"  a              7
"x\x80"     a              8
"x\x81"     a              9
`
	if _, out, errs := runs(t, "members", at); !strings.Contains(out, table) || strings.Contains(out, "lease ") {
		t.Errorf("want%sin\n%s%s", table, out, errs)
	}
	var a report.Answer
	_, out, _ := runs(t, "members", at, "-json")
	want := []report.Lease{
		{Name: "jobs", Holder: "a", Token: 1798246280153}, {Name: "x\x1b[2J", Holder: "a", Token: 7},
		{Name: "x\x80", Holder: "a", Token: 8}, {Name: "x\x81", Holder: "a", Token: 9},
	}
	if err := json.Unmarshal([]byte(out), &a); err != nil || !slices.Equal(a.Leases, want) {
		t.Errorf("%v; want the leases %v in\n%s", err, want, out)
	}
}
