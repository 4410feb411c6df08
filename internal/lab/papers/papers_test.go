package main

import (
	"image/png"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The quick sample runs every experiment, and updates a copy of the page.
func TestTheQuickSampleIsDeterministicAndUpdatesThePage(t *testing.T) {
	original, err := os.ReadFile("../../../docs/internals/papers.md")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "papers.md"), original, 0o600); err != nil {
		t.Fatal(err)
	}
	var first, second strings.Builder
	if err := run(&first, "", true, dir); err != nil {
		t.Fatal(err)
	}
	if err := run(&second, "", true, ""); err != nil || first.String() != second.String() {
		t.Errorf("two runs differ, error %v:\n%s\n%s", err, &first, &second)
	}
	page, err := os.ReadFile(filepath.Join(dir, "papers.md"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(first.String()) {
		if !strings.Contains(string(page), line) {
			t.Errorf("the page lacks %q", line)
		}
	}
	for _, once := range []string{"**Load**", "**False positives**", "## References"} {
		if got := strings.Count(string(page), once); got != 1 {
			t.Errorf("the page has %q %d times, want once", once, got)
		}
	}
	for _, e := range experiments() {
		name := "papers-" + e.name + ".png"
		file, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if _, err := png.Decode(file); err != nil || !strings.Contains(string(page), "]("+name+")") {
			t.Errorf("%s is not shown on the page, or invalid: %v", name, err)
		}
	}
}

// Any change of the protocol can move the figures, and with them the conclusions that the page draws.
func TestThePageHasTheResultsOfTheCurrentCode(t *testing.T) {
	if os.Getenv("NEKTON_LONG") == "" {
		t.Skip("the experiments take minutes; set NEKTON_LONG=1")
	}
	page, err := os.ReadFile("../../../docs/internals/papers.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range experiments() {
		t.Run(e.name, func(t *testing.T) {
			r, err := e.run(false)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(page), r.block(e.name)) {
				t.Errorf("papers.md is out of date. Run make papers, and check the page's conclusions against these tables:\n%s", r)
			}
		})
	}
}

func TestBadArgumentsAreErrors(t *testing.T) {
	if err := run(io.Discard, "raft", true, ""); err == nil || !strings.Contains(err.Error(), "unknown experiment") {
		t.Errorf("-only raft: %v", err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "papers.md"), []byte("# No markers\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (result{}).publish(dir, "swim"); err == nil || !strings.Contains(err.Error(), "has no line") {
		t.Errorf("a page without markers: %v", err)
	}
}

// The tests below check the main finding of each experiment in a small cluster, so that the page cannot go stale unnoticed.

func TestSWIMDetectsAsItsAnalysisSays(t *testing.T) {
	runs, err := underEachRuleSet(60, func(rules, i int) (detection, error) { return measureDetection(rules, i+1, 12) })
	if err != nil {
		t.Fatal(err)
	}
	if rounds := column(runs[swim], detection.round); math.Abs(mean(rounds)-analyticDetection) > 2*margin(rounds) {
		t.Errorf("SWIM: %.2f ± %.2f periods, want %.2f", mean(rounds), margin(rounds), analyticDetection)
	}
	if got := mean(column(runs[nekton], detection.round)); got != 1 {
		t.Errorf("nekton: %.2f periods, want 1", got)
	}
	for rules := range ruleSets {
		if l, err := measureLoad(rules, 1, 12); err != nil || math.Abs(l.mean-publishedLoad) > 0.02 {
			t.Errorf("%s: load %.2f, error %v; want %v", ruleName(rules), l.mean, err, publishedLoad)
		}
	}
}

func TestLifeguardPreventsMostFalsePositives(t *testing.T) {
	runs, err := intervalSample{24, 3, []int{16384}, []int{1, 16}, time.Minute}.runAll()
	if err != nil {
		t.Fatal(err)
	}
	plain, guarded, ours := meanFP(runs[swim]), meanFP(runs[lifeguard]), meanFP(runs[nekton])
	if plain < 3 || guarded > plain/5 || ours > 0 {
		t.Errorf("false positives per run: SWIM %v, Lifeguard %v, nekton %v; want at least 3, a fifth of that, and 0", plain, guarded, ours)
	}
}

func TestAFlappingMemberIsRemovedInEachCycle(t *testing.T) {
	r, err := rapidSample{20, 1, 80 * time.Second}.run(nekton, 1, networkFaults()[0])
	if err != nil || r.removals != 2 || r.atHealthy != 0 {
		t.Errorf("%v removals and %d false positives at healthy members in two cycles, error %v; want 2 and 0", r.removals, r.atHealthy, err)
	}
}
