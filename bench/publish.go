package main

import (
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

// The marks of the blocks that this command writes.
const (
	tableMark     = "make bench"
	simulatorMark = "make bench: simulator" // tables of which a quick run measures only the smallest clusters
	realTimeMark  = "make bench: real time" // the table that also takes the lost rows of groups that have no table
	machineMark   = "make bench: machine"
)

const (
	chartFile = "docs/reference/benchmarks.png"
	curveFile = "docs/reference/benchmarks-gossip.png"
)

// A publication is the results of one run on their way into the pages.
type publication struct {
	options
	results []result
	byLabel map[string]tables.Row // by the label that a page has
	missing []string              // labels without a result
}

// publish writes the page of benchmarks, the README's table and the pictures. With -rows, the rows of the other groups stay.
func publish(o options, results []result) (err error) {
	if o.quick {
		if o.root, err = copyPages(o.root); err != nil {
			return err
		}
	}
	p := &publication{options: o, results: results, byLabel: map[string]tables.Row{}}
	for _, r := range results {
		p.byLabel[fullSizes().label(r.Label)] = r.row(o.sizes())
	}
	if err := tables.Update(filepath.Join(o.root, tables.Benchmarks), p.writeBenchmarks); err != nil {
		return err
	}
	err = tables.Update(filepath.Join(o.root, tables.README), p.writeREADME)
	err = errors.Join(err, curve(filepath.Join(o.root, curveFile), results))
	log.Print("The pages are in ", o.root)
	if len(p.missing) > 0 {
		err = errors.Join(err, fmt.Errorf("not measured:\n\t%s", strings.Join(p.missing, "\n\t")))
	}
	return err
}

func (p *publication) isPartial() bool { return p.rows != "" }

func (p *publication) writeBenchmarks(page *tables.Page) error {
	machine := tables.Machine()
	if p.quick {
		machine = "A smoke test at the smallest sizes, whose figures mean nothing."
	} else if p.isPartial() && !strings.Contains(string(*page), "<!-- "+machineMark+" -->\n"+machine+"\n") {
		return errors.New("the other rows are from another machine or month; measure all groups")
	}
	return errors.Join(
		page.Rewrite(machineMark, func([]string) []string { return []string{machine} }),
		p.addLosses(page),
		p.fill(page, tableMark, p.byLabel),
		p.fill(page, realTimeMark, p.byLabel),
		p.fill(page, simulatorMark, p.byLabel),
		chart(filepath.Join(p.root, chartFile), p.sizes(), rowsOf(page, tableMark)))
}

// writeREADME fills the README's table. That has rows of all three APIs, so each label names its own.
func (p *publication) writeREADME(page *tables.Page) error {
	rows := map[string]tables.Row{}
	for label, row := range p.byLabel {
		rows[tables.WithAPI(label)] = slices.Concat(tables.Row{tables.WithAPI(row[0])}, row[1:])
	}
	return p.fill(page, tableMark, rows)
}

func rowsOf(page *tables.Page, mark string) (rows []tables.Row) {
	_ = page.RewriteRows(mark, func(table []tables.Row) []tables.Row { // Fill reports a missing mark
		rows = append(rows, table...)
		return table
	})
	return rows
}

func (p *publication) fill(page *tables.Page, mark string, measured map[string]tables.Row) error {
	rows := map[string]tables.Row{}
	if p.isPartial() {
		for _, row := range rowsOf(page, mark) {
			rows[row[0]] = row
		}
	}
	maps.Copy(rows, measured)
	missing, err := page.Fill(mark, rows)
	if !p.quick || mark != simulatorMark {
		p.missing = append(p.missing, missing...)
	}
	return err
}

// addLosses adds each lost row that the page does not list yet, so that the choice of rows hides no loss. The row follows one of its own
// group. The groups without a listed row measure real time, so theirs go to the end of that table.
func (p *publication) addLosses(page *tables.Page) (err error) {
	for i, r := range p.results {
		row := r.row(fullSizes())
		if !r.Loses || page.HasRow(row[0]) {
			continue
		}
		log.Print("Adding a lost row: ", row[0])
		if neighbor, ok := p.listedNeighbor(page, i); ok {
			page.InsertAfter(neighbor, row)
			continue
		}
		err = errors.Join(err, page.RewriteRows(realTimeMark, func(rows []tables.Row) []tables.Row { return append(rows, row) }))
	}
	return err
}

// listedNeighbor returns the label of a row that the page lists and that is of the same group as result i. It prefers the closest earlier
// one.
func (p *publication) listedNeighbor(page *tables.Page, i int) (label string, ok bool) {
	earlier := slices.Clone(p.results[:i])
	slices.Reverse(earlier)
	for _, r := range slices.Concat(earlier, p.results[i+1:]) {
		if label := fullSizes().label(r.Label); r.Group == p.results[i].Group && page.HasRow(label) {
			return label, true
		}
	}
	return "", false
}

// copyPages returns a temporary directory with a copy of the pages.
func copyPages(root string) (string, error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return "", err
	}
	for _, name := range []string{tables.Benchmarks, tables.README} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return "", err
		}
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644)); err != nil {
			return "", err
		}
	}
	return dir, nil
}
