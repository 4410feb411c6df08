package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write what commands print into the pages")

// A block of a page that begins with "$ go run ./cmd/nekton sim" has what that prints. A line "…" stands for some lines.
func TestPagesShowWhatCommandsPrint(t *testing.T) {
	const prompt = "```\n$ go run ./cmd/nekton "
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	nested, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	pages = append(pages, nested...)
	found := 0
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		blocks := strings.Split(string(text), prompt)
		for i, rest := range blocks[1:] {
			block, after, _ := strings.Cut(rest, "\n```")
			command, shown, _ := strings.Cut(block, "\n")
			if !strings.HasPrefix(command, "sim ") {
				continue // the others run until somebody ends them
			}
			found++
			_, printed, _ := runs(t, arguments(command)...)
			switch want := shorten(printed, shown); {
			case shown == want:
			case *rewrite:
				blocks[i+1] = command + "\n" + want + "\n```" + after
			default:
				t.Errorf("%s: %q prints what follows; -rewrite writes it there:\n%s", page, command, want)
			}
		}
		if *rewrite {
			if err := os.WriteFile(page, []byte(strings.Join(blocks, prompt)), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	if found == 0 {
		t.Error("no page shows what a command prints")
	}
}

// arguments splits a command line at spaces outside double quotes.
func arguments(command string) (args []string) {
	for _, arg := range regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(command, -1) {
		args = append(args, strings.Trim(arg, `"`))
	}
	return args
}

// shorten leaves out as much of a text as another one does that has a line "…".
func shorten(text, like string) string {
	lines, shown := strings.Split(strings.TrimSpace(text), "\n"), strings.Split(like, "\n")
	gap := slices.Index(shown, "…")
	if gap < 0 || len(lines) < len(shown) {
		return strings.Join(lines, "\n")
	}
	return strings.Join(slices.Concat(lines[:gap], []string{"…"}, lines[len(lines)-(len(shown)-gap-1):]), "\n")
}
