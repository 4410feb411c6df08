// Package tables writes measured figures into Markdown pages, for the commands in the directory bench, and the lists of make docs.
//
// A page marks what a command writes with a comment, such as <!-- make bench -->. The block after it reaches to the next empty line. The
// page chooses the rows of a marked table and their order, by their labels. The command supplies the other cells.
package tables

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// The pages with figures, relative to the root of the repository.
const (
	Benchmarks = "docs/reference/benchmarks.md"
	README     = "README.md"
)

// NotMeasured stands in a cell whose measurement has failed.
const NotMeasured = "not measured"

const headerLines = 2

// A Row is the cells of one line of a table. The first is its label.
type Row []string

// ParseRow returns the cells of a line.
func ParseRow(line string) Row { return strings.Split(strings.Trim(line, "| "), " | ") }

func (r Row) String() string { return "| " + strings.Join(r, " | ") + " |" }

// A Page is the text of a Markdown file.
type Page string

// Update lets change edit a file, and writes it unless that fails.
func Update(file string, change func(*Page) error) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	page := Page(text)
	if err := change(&page); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return os.WriteFile(file, []byte(page), 0o644)
}

// Rewrite replaces the lines of every block that has a mark. It is an error if there is none.
func (p *Page) Rewrite(mark string, change func(lines []string) []string) error {
	comment := "<!-- " + mark + " -->\n"
	blocks := regexp.MustCompile(regexp.QuoteMeta(comment) + `(.+\n)+`)
	if !blocks.MatchString(string(*p)) {
		return fmt.Errorf("no block is marked %q", mark)
	}
	*p = Page(blocks.ReplaceAllStringFunc(string(*p), func(block string) string {
		lines := strings.Split(strings.TrimSuffix(block[len(comment):], "\n"), "\n")
		return comment + strings.Join(change(lines), "\n") + "\n"
	}))
	return nil
}

// RewriteRows replaces the rows of every table that has a mark, and keeps the headers.
func (p *Page) RewriteRows(mark string, change func([]Row) []Row) error {
	return p.Rewrite(mark, func(lines []string) []string {
		var rows []Row
		for _, line := range lines[headerLines:] {
			rows = append(rows, ParseRow(line))
		}
		lines = lines[:headerLines]
		for _, row := range change(rows) {
			lines = append(lines, row.String())
		}
		return lines
	})
}

// HasRow reports whether a table of the page has a row with that label.
func (p *Page) HasRow(label string) bool { return rowPattern(label).MatchString(string(*p)) }

// InsertAfter adds a row below the one that has the label.
func (p *Page) InsertAfter(label string, row Row) {
	*p = Page(rowPattern(label).ReplaceAllStringFunc(string(*p), func(line string) string { return line + "\n" + row.String() }))
}

func rowPattern(label string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(Row{label}.String()) + `.*`)
}

// Fill puts the measured rows, by label, into the marked tables. It returns the labels of the other rows there. Their figures are erased,
// so that no figure of an earlier run stands among those of this one.
func (p *Page) Fill(mark string, measured map[string]Row) (missing []string, err error) {
	err = p.RewriteRows(mark, func(rows []Row) []Row {
		for i, row := range rows {
			if fresh := measured[row[0]]; len(fresh) == len(row) {
				rows[i] = fresh
				continue
			}
			missing = append(missing, row[0])
			rows[i] = slices.Concat(row[:1], slices.Repeat(Row{NotMeasured}, len(row)-1))
		}
		return rows
	})
	return missing, err
}

// Machine says when and on what this process measures.
func Machine() string {
	processor := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo") // other systems have none
	if model := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); model != nil {
		processor = string(model[1])
	}
	return fmt.Sprintf("Measured in %s with %s on %s, %d cores, %s.",
		time.Now().Format("January 2006"), runtime.Version(), runtime.GOOS, runtime.NumCPU(), processor)
}

// WithAPI returns a row's label in the README, where it begins with its API. Only the labels of package nekton lack that.
func WithAPI(label string) string {
	if strings.HasPrefix(label, "Drop-in") || strings.HasPrefix(label, "Package ") {
		return label
	}
	separator := ": "
	if strings.Contains(label, separator) {
		separator = ", "
	}
	return "Package `nekton`" + separator + strings.ToLower(label[:1]) + label[1:]
}
