package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/nekton-go/nekton/sim"
)

// tenThousandRows plays the simulator's largest scenario, and turns its report into rows.
func (b *bench) tenThousandRows() {
	file, err := os.ReadFile("../sim/ten-thousand.txt")
	b.check(err)
	scenario := strings.Replace(string(file), "n0..n9999", fmt.Sprint("n0..n", b.size.table-1), 1)
	c := sim.New(sim.LAN())
	report := c.Report()
	b.check(c.Play(b.Context(), scenario, io.Discard))
	var text strings.Builder
	report.Write(&text)

	find := func(pattern string) []string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(text.String())
		if match == nil {
			b.Fatalf("the report has no line like %q:\n%s", pattern, &text)
		}
		return match
	}
	row := func(what, figure string) { b.emit(result{Label: what, Cells: []string{figure}}) }
	for _, event := range []struct{ command, what string }{
		{"start", "A join or a restart"},
		{"leave", "A graceful leave"},
		{"kill", "A process crash"},
		{"poweroff", "A host failure"},
	} {
		match := find(event.command + ` +(\d+) +\S+ s +(\S+) s +(\S+) s`)
		count, figure := match[1], b.reformat(match[2]+"s")
		if count != "1" {
			figure += fmt.Sprintf(" (slowest of %s: %s)", count, b.reformat(match[3]+"s"))
		}
		row(event.what+" among {table}", figure)
	}
	row("False positives among {table}", find(`false positives: (\d+)`)[1])
	cpu, _ := used()
	row("Simulating {table}: CPU time", duration(cpu))
	if peak := resources().RSS; peak > 0 {
		row("Simulating {table}: peak RSS", bytes(peak))
	}
}
