package metrics

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/shard"
	"github.com/nekton-go/nekton/types"
)

var rewrite = flag.Bool("rewrite", false, "write the generated lists into the pages")

func TestGeneratedMetricsOfANode(t *testing.T) {
	generate(t, "metrics.md", "node", tableOf(t, collect("a", labeled)))
}

func TestGeneratedMetricsOfPackageGossip(t *testing.T) {
	generate(t, "reference/gossip-monitoring.md", "gossip", tableOf(t, labeledGossip()))
}

// labeledGossip has a sample of each metric that only package gossip has.
func labeledGossip() *collector {
	return newCollector("a", gossipMetrics(), func() stats {
		return stats{
			Status: types.NODE_STATUS_UP, Domains: []report.Domain{{Name: "east", Active: true, Nodes: []string{"b"}}},
			Provider: types.QUORUM_PROVIDER_FAILURE_DOMAINS.String(), VotersFingerprint: "0123abcd", Absent: map[types.NodeId]bool{"b": true},
		}
	})
}

func tableOf(t *testing.T, c prometheus.Collector) string {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	table := "| Metric | Type | Label | Meaning |\n| --- | --- | --- | --- |\n"
	for _, f := range families {
		var labels []string
		for i, label := range f.GetMetric()[0].GetLabel() {
			if label.GetName() == "node" {
				continue
			}
			var values []string
			for _, m := range f.GetMetric() {
				values = append(values, "`"+m.GetLabel()[i].GetValue()+"`")
			}
			cell := "`" + label.GetName() + "`"
			if len(values) > 1 { // a label whose values are open has only the sample of labeled
				cell += ": " + strings.Join(values, ", ")
			}
			labels = append(labels, cell)
		}
		kind := strings.ToLower(f.GetType().String())
		table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.GetName(), kind, strings.Join(labels, ", "), f.GetHelp())
	}
	return table
}

func TestGeneratedMetricsOfAShardGroup(t *testing.T) {
	table := "| Metric | Meaning |\n| --- | --- |\n"
	for _, m := range shardMetrics(shard.Stats{}) {
		table += fmt.Sprintf("| `nekton_%s` | %s |\n", m.name, m.help)
	}
	generate(t, "metrics.md", "shard", table)
}

func TestEveryAlertSaysWhenItFires(t *testing.T) {
	rules := readFile(t, "../deploy/prometheus.yaml")
	for _, alert := range regexp.MustCompile(`alert: (\w+)\n((?: *#.*\n)*)`).FindAllStringSubmatch(rules, -1) {
		if strings.Trim(alert[2], "# \n") == "" {
			t.Errorf("%s has no comment below its name", alert[1])
		}
	}
}

// generate checks a marked table of a page, or writes it.
func generate(t *testing.T, path, name, table string) {
	file := "../docs/" + path
	page, mark := readFile(t, file), "<!-- make docs: "+name+" -->\n"
	block := regexp.MustCompile(mark + `(.+\n)+`).FindString(page)
	if block == mark+table {
		return
	}
	if block == "" || !*rewrite {
		t.Fatalf("%s is out of date; run make docs, which writes:\n%s", file, mark+table)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(page, block, mark+table, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}
