package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"
)

// A result is the output of one experiment: its tables, and one figure with rows of panels.
type result struct {
	tables []table
	figure [][]panel
}

// String returns the tables in Markdown.
func (r result) String() string {
	var parts []string
	for _, t := range r.tables {
		parts = append(parts, t.String())
	}
	return strings.Join(parts, "\n")
}

// markers returns the lines of papers.md between which the tables of an experiment stand.
func markers(name string) (begin, end string) {
	return fmt.Sprintf("<!-- make papers: %s -->\n", name), "<!-- end -->\n"
}

// block returns the tables with their markers.
func (r result) block(name string) string {
	begin, end := markers(name)
	return begin + r.String() + "\n" + end
}

// publish replaces the tables between the experiment's two markers in papers.md, and draws its figure beside that page.
func (r result) publish(dir, name string) error {
	file := filepath.Join(dir, "papers.md")
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	begin, end := markers(name)
	above, rest, _ := strings.Cut(string(page), begin)
	_, below, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("%s has no line %q followed by %q", file, begin, end)
	}
	if err := os.WriteFile(file, []byte(above+r.block(name)+below), 0o644); err != nil {
		return err
	}
	return drawFigure(filepath.Join(dir, "papers-"+name+".png"), r.figure)
}

// A table has a caption, and rows of which the first is the header.
type table struct {
	caption string
	rows    [][]string
}

func newTable(caption string, header ...string) table { return table{caption, [][]string{header}} }

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// row returns the given cells, followed by one cell for each rule set.
func row[T any](runs [ruleSets][]T, cell func([]T) string, cells ...string) []string {
	for _, of := range runs {
		cells = append(cells, cell(of))
	}
	return cells
}

// none is the cell for a value that was not published, or is undefined.
const none = "–"

func number(format string, v float64) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return none
	}
	return fmt.Sprintf(format, v)
}

// String returns the table in Markdown, with columns that line up in a terminal. The caption has one sentence per line.
func (t table) String() string {
	widths := make([]int, len(t.rows[0]))
	for _, cells := range t.rows {
		for i, cell := range cells {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(t.caption, ". ", ".\n") + "\n\n")
	for r, cells := range t.rows {
		for i, cell := range cells {
			fmt.Fprintf(&b, "| %-*s ", widths[i], cell)
		}
		b.WriteString("|\n")
		if r == 0 {
			for _, width := range widths {
				fmt.Fprintf(&b, "| %s ", strings.Repeat("-", width))
			}
			b.WriteString("|\n")
		}
	}
	return b.String()
}
