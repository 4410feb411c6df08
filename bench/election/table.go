package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

// A table collects samples by row and system.
type table struct {
	runs    int
	rows    []string
	samples map[cell][]float64
}

type cell struct{ row, system string }

func (t *table) add(row, system string, value float64) {
	if t.samples == nil {
		t.samples = map[cell][]float64{}
	}
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	key := cell{row, system}
	t.samples[key] = append(t.samples[key], value)
}

// print writes the table as Markdown.
func (t *table) print(w io.Writer) {
	fmt.Fprintf(w, "| Median (range) | %s |\n", strings.Join(systems(), " | "))
	fmt.Fprintf(w, "| --- |%s\n", strings.Repeat(" ---: |", len(systems())))
	for _, label := range t.rows {
		fmt.Fprintln(w, t.row(label))
	}
}

// write puts the table and the machine into the page.
func (t *table) write(root, etcdVersion string) error {
	measured := map[string]tables.Row{}
	for _, label := range t.rows {
		measured[label] = t.row(label)
	}
	var missing []string
	err := tables.Update(filepath.Join(root, tables.Benchmarks), func(page *tables.Page) (err error) {
		if missing, err = page.Fill("make bench-election", measured); err != nil {
			return err
		}
		return page.Rewrite("make bench-election: machine", func([]string) []string {
			return []string{tables.Machine(), fmt.Sprintf("etcd is %s. Runs: %d, with %d handovers each.", etcdVersion, t.runs, handovers)}
		})
	})
	if err == nil && len(missing) > 0 {
		return fmt.Errorf("not measured: %s", strings.Join(missing, "; "))
	}
	return err
}

// row summarizes the samples. A cell says so if some of its runs have failed.
func (t *table) row(label string) tables.Row {
	want := t.runs
	if strings.HasPrefix(label, handoverName) {
		want *= handovers
	}
	row := tables.Row{label}
	for _, system := range systems() {
		switch samples := t.samples[cell{label, system}]; {
		case !hasLocks(system) && strings.Contains(label, "lock"):
			row = append(row, "–")
		case len(samples) == 0:
			row = append(row, tables.NotMeasured)
		case len(samples) < want:
			row = append(row, fmt.Sprintf("%s; %d of %d failed", summarize(samples), want-len(samples), want))
		default:
			row = append(row, summarize(samples))
		}
	}
	return row
}

func summarize(samples []float64) string {
	n := len(samples)
	slices.Sort(samples)
	median := (samples[(n-1)/2] + samples[n/2]) / 2
	return fmt.Sprintf("%s (%s–%s)", round(median), round(samples[0]), round(samples[n-1]))
}

func round(x float64) string {
	if x >= 10 {
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.2g", x)
}
