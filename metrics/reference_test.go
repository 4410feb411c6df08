package metrics

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The reference has exactly the metrics that a scrape returns, with their types, labels and label values. The root package checks the
// values of the label reason.
func TestReferenceListsEveryMetric(t *testing.T) {
	page, err := os.ReadFile("../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	ofNode, _, _ := strings.Cut(string(page), "\n## Shard groups")
	documented := map[string][]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(nekton_\\w+)` \\| (\\w+) \\|([^|]*)\\|").FindAllStringSubmatch(ofNode, -1) {
		facts := []string{row[2]}
		for _, span := range regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(row[3], -1) {
			facts = append(facts, span[1])
		}
		documented[row[1]] = slices.Sorted(slices.Values(facts))
	}

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collect("a", labeled))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		facts := map[string]bool{strings.ToLower(f.GetType().String()): true}
		for _, m := range f.GetMetric() {
			for _, label := range m.GetLabel() {
				facts[label.GetName()], facts[label.GetValue()] = true, true
			}
		}
		for _, elsewhere := range []string{"node", "a", "malformed", "f00d", "job", "b"} {
			delete(facts, elsewhere)
		}
		if got, want := documented[f.GetName()], slices.Sorted(maps.Keys(facts)); !slices.Equal(got, want) {
			t.Errorf("docs/metrics.md has %v as the type and labels of %s, want %v", got, f.GetName(), want)
		}
		delete(documented, f.GetName())
	}
	for name := range documented {
		t.Errorf("docs/metrics.md lists %s, which does not exist", name)
	}
}
