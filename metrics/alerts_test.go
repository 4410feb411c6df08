package metrics

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// promtool checks the rules against series that its test file invents. This test ties both files to a real scrape: each selector must
// match an exported series, apart from the labels that Prometheus adds.
func TestAlertsUseExportedSeries(t *testing.T) {
	stats := labeled()
	_, reasons, _ := strings.Cut(readFile(t, "../docs/metrics.md"), "## Rejection reasons") // which the root package ties to the code
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(reasons, -1) {
		stats.Refused[row[1]] = 1
	}
	for _, file := range []string{"../deploy/prometheus.yaml", "../deploy/prometheus_test.yaml"} {
		selectors := regexp.MustCompile(`[^:\w](nekton_\w+)(\{[^}]*\})?`).FindAllStringSubmatch(readFile(t, file), -1)
		if len(selectors) == 0 {
			t.Errorf("%s names no metric", file)
		}
		expectExported(t, file, stats, selectors)
	}
}

func expectExported(t *testing.T, file string, stats nekton.Stats, selectors [][]string) {
	scrape := text(t, stats) + textOf(t, labeledGossip())
	for _, s := range selectors {
		series := strings.Join(regexp.MustCompile(`(?m)^`+s[1]+`\{.*`).FindAllString(scrape, -1), "\n")
		if series == "" {
			t.Errorf("%s: %s is not exported", file, s[1])
		}
		for _, matcher := range regexp.MustCompile(`(\w+)[=!~]+"([^"]*)"`).FindAllStringSubmatch(s[2], -1) {
			for value := range strings.SplitSeq(matcher[2], "|") {
				want := matcher[1] + `="` + value + `"`
				switch matcher[1] {
				case "job", "instance":
					continue
				case "node", "key", "group", "domain", "peer", "provider", "voters": // any value
					want = matcher[1] + "="
				}
				if !strings.Contains(series, want) {
					t.Errorf("%s: %s has no series with %s", file, s[1], want)
				}
			}
		}
	}
}

func TestEveryAlertIsTested(t *testing.T) {
	tests := readFile(t, "../deploy/prometheus_test.yaml")
	rules := readFile(t, "../deploy/prometheus.yaml")
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1) {
		if !regexp.MustCompile(`alertname: ` + alert[1] + `\s+exp_alerts:\s+- `).MatchString(tests) {
			t.Errorf("no case of deploy/prometheus_test.yaml makes %s fire", alert[1])
		}
	}
}
