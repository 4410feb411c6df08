package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/reference/cli.md has a section for exactly the commands that exist, and in it a row for exactly the flags that exist.
func TestTheReferenceMatchesTheCommandLine(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := map[string]string{}
	for _, section := range strings.Split(string(page), "\n## nekton ")[1:] {
		name, body, _ := strings.Cut(section, "\n")
		sections[name] = body
	}
	names := append(slices.Collect(maps.Keys(commands())), "version")
	slices.Sort(names)
	if documented := slices.Sorted(maps.Keys(sections)); !slices.Equal(documented, names) {
		t.Errorf("the reference has the commands %v, want %v", documented, names)
	}
	for _, status := range []int{exitOK, exitFailed, exitUsage, exitUnheard} {
		if !strings.Contains(string(page), fmt.Sprintf("\n| %d | ", status)) {
			t.Errorf("exit status %d is missing", status)
		}
	}
	flagRow := regexp.MustCompile("(?m)^\\| `-([a-z-]+)[^`]*` \\| ([^|]+) \\|")
	for name, do := range commands() {
		if !strings.Contains(help, "\n  nekton "+name+" ") {
			t.Errorf("nekton help does not list %s", name)
		}
		if !strings.Contains(sections[name], "\nExit status: ") {
			t.Errorf("nekton %s: the exit statuses are missing", name)
		}
		defaults := map[string]string{}
		for _, row := range flagRow.FindAllStringSubmatch(sections[name], -1) {
			defaults[row[1]] = row[2]
		}
		c := &command{FlagSet: flag.NewFlagSet(name, flag.ContinueOnError), given: []string{"-help"}, out: io.Discard, err: io.Discard}
		c.SetOutput(io.Discard)
		if err := do(t.Context(), c); !errors.Is(err, flag.ErrHelp) {
			t.Fatalf("nekton %s -help: %v", name, err)
		}
		c.VisitAll(func(f *flag.Flag) {
			cell, documented := defaults[f.Name]
			delete(defaults, f.Name)
			literal := strings.HasPrefix(cell, "`") || !slices.Contains([]string{"", "0", "false"}, f.DefValue) // zero values are described
			if !documented {
				t.Errorf("nekton %s -%s is missing from the reference", name, f.Name)
			} else if literal && !strings.EqualFold(cell, "`"+f.DefValue+"`") {
				t.Errorf("nekton %s -%s: the reference has the default %s, want %q", name, f.Name, cell, f.DefValue)
			}
		})
		for stale := range defaults {
			t.Errorf("nekton %s -%s is in the reference but does not exist", name, stale)
		}
	}
}
