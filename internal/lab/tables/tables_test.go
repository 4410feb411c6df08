package tables

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func measuredRows(t *testing.T, file string) (all []Row) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", file))
	if err != nil {
		t.Fatal(err)
	}
	page := Page(text)
	err = page.RewriteRows("make bench", func(rows []Row) []Row {
		all = append(all, rows...)
		return rows
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("%s has no measured rows: %v", file, err)
	}
	return all
}

func TestTheREADMEHasTheFiguresOfTheBenchmarks(t *testing.T) {
	benchmarks := measuredRows(t, Benchmarks)
	for _, row := range measuredRows(t, README) {
		isSame := func(other Row) bool { return row[0] == WithAPI(other[0]) && slices.Equal(row[1:], other[1:]) }
		if !slices.ContainsFunc(benchmarks, isSame) {
			t.Errorf("%s is not a row of %s; make bench writes both", row, Benchmarks)
		}
	}
}

func TestTheBenchmarksHaveEachRowOnce(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("../../..", Benchmarks))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range measuredRows(t, Benchmarks) {
		if n := strings.Count(string(text), "\n"+row[:1].String()); n != 1 {
			t.Errorf("%s has the row %q %d times", Benchmarks, row[0], n)
		}
	}
}

func TestFillLeavesNoOldFigureInAMarkedTable(t *testing.T) {
	const header, unmarked = "<!-- run -->\n| | x |\n| --- | ---: |\n", "\n| | x |\n| --- | ---: |\n| a | 1 |\n"
	page := Page(header + "| a | 1 |\n| failed | 2 |\n| too wide | 3 |\n" + unmarked)
	missing, err := page.Fill("run", map[string]Row{"a": {"a", "4"}, "too wide": {"too wide", "5", "6"}, "unlisted": {"unlisted", "7"}})
	if want := Page(header + "| a | 4 |\n| failed | not measured |\n| too wide | not measured |\n" + unmarked); page != want || err != nil {
		t.Errorf("got %v and\n%s\nwant\n%s", err, page, want)
	}
	if !slices.Equal(missing, []string{"failed", "too wide"}) {
		t.Errorf("missing: %q", missing)
	}
	if _, err := page.Fill("another", nil); err == nil {
		t.Error("a mark that the page lacks is accepted")
	}
}
