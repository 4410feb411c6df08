package metrics

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var rulesFile = flag.String("rules", "", "test the alerts of this `file` on simulated clusters, with promtool")

// A scraper records real metrics once a minute of virtual time, and has promtool evaluate the alerts on them.
type scraper struct {
	t       *testing.T
	began   time.Time
	used    []string // the metrics that the rules name
	checks  []object
	checked int // the minute of the last check

	mu      sync.Mutex
	targets map[string]prometheus.Collector // by their labels
	series  map[string]map[int]string       // the samples, by minute
}

type object = map[string]any

// simulate plays a story in virtual time, and then checks its expectations.
func simulate(t *testing.T, story func(*testing.T, *scraper)) {
	if *rulesFile == "" {
		t.Skip("needs promtool; run .ci/alerts")
	}
	s := &scraper{targets: map[string]prometheus.Collector{}, series: map[string]map[int]string{}}
	s.used = regexp.MustCompile(`nekton_\w+`).FindAllString(readFile(t, *rulesFile), -1)
	synctest.Test(t, func(t *testing.T) {
		s.t, s.began = t, time.Now()
		go s.run()
		story(t, s)
	})
	s.evaluate(t)
}

func (s *scraper) minute() int { return int(time.Since(s.began) / time.Minute) }

// add makes a process a target, and returns the function that removes it.
func (s *scraper) add(job, instance string, c prometheus.Collector) (remove func()) {
	labels := fmt.Sprintf("job=%q,instance=%q", job, instance)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.targets[labels] = c
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.targets, labels)
	}
}

// run spreads the targets over each minute, as Prometheus does.
func (s *scraper) run() {
	const slots = 6
	for slot := uint32(0); ; slot++ {
		s.mu.Lock()
		for labels, c := range s.targets {
			if crc32.ChecksumIEEE([]byte(labels))%slots == slot%slots {
				s.scrape(labels, c)
			}
		}
		s.mu.Unlock()
		select {
		case <-time.After(time.Minute / slots):
		case <-s.t.Context().Done():
			return
		}
	}
}

func (s *scraper) scrape(labels string, c prometheus.Collector) {
	for line := range strings.Lines(textOf(s.t, c)) {
		name, rest, _ := strings.Cut(line, "{")
		if !slices.Contains(s.used, name) {
			continue
		}
		own, value, _ := strings.Cut(strings.TrimSpace(rest), "} ")
		series := name + "{" + labels + "," + own + "}"
		if s.series[series] == nil {
			s.series[series] = map[int]string{}
		}
		s.series[series][s.minute()] = value
	}
}

// expect lets time pass, and requires that exactly these alerts have fired since the last call.
func (s *scraper) expect(after time.Duration, alerts ...string) {
	time.Sleep(after)
	last := s.minute() - 1 // the current minute is incomplete
	want := []object{}
	for _, alert := range alerts {
		want = append(want, object{"labels": fmt.Sprintf("{alertname=%q}", alert), "value": 1})
	}
	const fired = `group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[%dm30s]))`
	s.checks = append(s.checks, object{"expr": fmt.Sprintf(fired, last-s.checked-1), "eval_time": fmt.Sprint(last, "m"), "exp_samples": want})
	s.checked = last
}

// allowRecovery gives alerts three minutes to end.
func (s *scraper) allowRecovery() {
	time.Sleep(3 * time.Minute)
	s.checked = s.minute() - 1
}

func (s *scraper) evaluate(t *testing.T) {
	var input []object
	for series, samples := range s.series {
		values := make([]string, s.checked+1)
		for minute := range values {
			values[minute] = cmp.Or(samples[minute], "_")
			if samples[minute] == "" && samples[minute-1] != "" {
				values[minute] = "stale"
			}
		}
		input = append(input, object{"series": series, "values": strings.Join(values, " ")})
	}
	rules, pathErr := filepath.Abs(*rulesFile)
	test := object{"interval": "1m", "input_series": input, "promql_expr_test": s.checks}
	text, err := json.Marshal(object{"rule_files": []string{rules}, "tests": []object{test}}) // JSON is valid YAML
	file := filepath.Join(t.TempDir(), "test.yaml")
	if err := errors.Join(pathErr, err, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
