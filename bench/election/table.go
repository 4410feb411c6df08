package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// A table collects samples by row and system. The zero value is empty.
type table struct {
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
	for _, row := range t.rows {
		fmt.Fprintf(w, "| %s |", row)
		for _, system := range systems() {
			fmt.Fprintf(w, " %s |", summarize(t.samples[cell{row, system}]))
		}
		fmt.Fprintln(w)
	}
}

func summarize(samples []float64) string {
	n := len(samples)
	if n == 0 {
		return "–"
	}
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
