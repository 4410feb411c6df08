package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"time"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

// fromTest runs tests of package perftest, which measure in the simulator, and emits a row for each match in their log.
func (b *bench) fromTest(tests string, isLong bool, pattern string, row func(match []string) tables.Row) {
	test := exec.Command("go", "test", "-count=1", "-v", "-run", tests, "./internal/test/perftest")
	test.Dir, test.Env = "..", os.Environ()
	if isLong {
		test.Env = append(test.Env, "NEKTON_LONG=1")
	}
	output, err := test.CombinedOutput()
	matches := regexp.MustCompile(pattern).FindAllStringSubmatch(string(output), -1)
	for _, match := range matches { // also after an error: a figure beyond a test's bound has still been measured
		cells := row(match)
		b.emit(result{Label: cells[0], Cells: cells[1:]})
	}
	if err != nil || len(matches) == 0 {
		b.Fatalf("%v: %d rows, error %v\n%s", test, len(matches), err, output)
	}
}

func (b *bench) detectionRows() {
	tests := "^TestDetectionAndQuorumLossTimes$"
	if b.quick {
		tests += "/^3_members"
	}
	b.fromTest(tests, true, `\| \d+ \|.*\|`, func(match []string) tables.Row { return tables.ParseRow(match[0]) })
}

func (b *bench) accuracyRows() {
	b.fromTest("^TestFalsePositivesAreRare$", !b.quick, `(\d+ members, \w+'s wire): ([\d.]+) false positives per`,
		func(match []string) tables.Row { return tables.Row{match[1] + " protocol", match[2]} })
}

// suspicionRows leaves out the test's clusters of 1,000, which take minutes.
func (b *bench) suspicionRows() {
	members := "10|100"
	if b.quick {
		members = "10"
	}
	const pattern = `/(\d+)_members,_(\d+)s\n.*: ([\d.]+) false positives .* detected after (\S+), at most (\S+)`
	b.fromTest("^TestForgivenPauseTradesLatencyForFalsePositives$/^("+members+")_members", true, pattern, func(match []string) tables.Row {
		forgiven := match[2] + " s"
		if match[2] == "0" {
			forgiven = "default"
		}
		detection := fmt.Sprintf("%s (%s)", b.reformat(match[4]), b.reformat(match[5]))
		return tables.Row{fmt.Sprintf("%s, %s members", forgiven, match[1]), detection, match[3]}
	})
}

// reformat takes a duration in Go's notation, and shows it as the other rows do.
func (b *bench) reformat(text string) string {
	d, err := time.ParseDuration(text)
	b.check(err)
	return duration(d.Seconds())
}
