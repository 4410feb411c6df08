package main

import (
	"testing"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

func TestEveryLostRowGetsIntoATable(t *testing.T) {
	const (
		first  = "<!-- make bench -->\n| | peer | nekton |\n| --- | ---: | ---: |\n"
		second = "\n<!-- make bench: real time -->\n| | peer | nekton |\n| --- | ---: | ---: |\n| size | 2 | 1 |\n"
	)
	lost := func(group, label string) result {
		return result{Group: group, Label: label, Cells: []string{"**1**", "2"}, Loses: true}
	}
	p := &publication{results: []result{
		{Group: "a", Label: "{members} a"}, lost("a", "a, later"), {Group: "a", Label: "a, not lost"}, lost("a", "a, last"),
		lost("b", "b, earlier"), lost("b", "b"),
		lost("c", "without a table"),
	}}
	page := tables.Page(first + "| 64 a | 2 | 1 |\n| b | 2 | 1 |\n" + second)
	want := tables.Page(first + "| 64 a | 2 | 1 |\n| a, later | **1** | 2 |\n| a, last | **1** | 2 |\n" +
		"| b | 2 | 1 |\n| b, earlier | **1** | 2 |\n" + second + "| without a table | **1** | 2 |\n")
	for range 2 { // the second run finds all rows listed
		if err := p.addLosses(&page); page != want || err != nil {
			t.Fatalf("got %v and\n%s\nwant\n%s", err, page, want)
		}
	}
}

func TestEachRowOfTheREADMENamesItsAPI(t *testing.T) {
	const header = "<!-- make bench -->\n| | peer | nekton |\n| --- | ---: | ---: |\n"
	p := &publication{byLabel: map[string]tables.Row{}}
	page, want := tables.Page(header), tables.Page(header)
	for measured, shown := range map[string]string{
		"All lists show a crash":  "Package `nekton`: all lists show a crash",
		"Idle: bytes":             "Package `nekton`, idle: bytes",
		"Drop-in, idle: bytes":    "Drop-in, idle: bytes",
		"Package `gossip`: bytes": "Package `gossip`: bytes",
	} {
		p.byLabel[measured] = tables.Row{measured, "**1**", "2"}
		page += tables.Page("| " + shown + " | old | old |\n")
		want += tables.Page("| " + shown + " | **1** | 2 |\n")
	}
	if err := p.writeREADME(&page); page != want || err != nil || len(p.missing) > 0 {
		t.Errorf("got %v, the missing rows %q, and\n%s\nwant\n%s", err, p.missing, page, want)
	}
}
