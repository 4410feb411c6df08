package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// Lifeguard: Dadgar, Phillips and Currey, arXiv:1707.00788v2. The experiments are those of §V, tables IV to VI.

// An intervalSample selects runs of the Interval experiment: some members stall in lock-step for a duration, run for an interval, and
// stall again, until the span is over.
type intervalSample struct {
	members, anomalous   int
	durations, intervals []int // ms
	span                 time.Duration
}

func lifeguardPaper(quick bool) (result, error) {
	// All of the paper's durations, every other one of its intervals, and the middle one of its nine numbers of anomalous members.
	s := intervalSample{128, 16, []int{128, 512, 2048, 8192, 16384, 32768}, []int{1, 16, 256, 4096}, 2 * time.Minute}
	if quick {
		s = intervalSample{24, 3, []int{512, 16384}, []int{1, 16}, 40 * time.Second}
	}
	runs, err := s.runAll()
	if err != nil {
		return result{}, err
	}
	return result{
		[]table{s.falsePositiveTable(runs), s.costTable(runs)},
		[][]panel{{s.plot(runs, "false positives per run", meanFP), s.plot(runs, "messages per member and second", s.messageRate)}},
	}, nil
}

// An intervalRun is the outcome of one combination of duration and interval.
type intervalRun struct {
	duration int // ms
	falsePositives
	messages int
	seconds  float64
	// The first anomaly of a run is also a run of the Threshold experiment. For each member that it got declared dead, these are the
	// seconds until the first other member had done so, and until all healthy members had.
	first, full []float64
}

func (s intervalSample) runAll() ([ruleSets][]intervalRun, error) {
	return underEachRuleSet(len(s.durations)*len(s.intervals), func(rules, i int) (intervalRun, error) {
		return s.run(rules, i+1, s.durations[i/len(s.intervals)], s.intervals[i%len(s.intervals)])
	})
}

func (s intervalSample) run(rules, seed, duration, interval int) (intervalRun, error) {
	r := intervalRun{duration: duration}
	settings := sim.LAN()
	settings.SuspicionMult = 5 // the paper's α
	c, err := form(rules, settings, seed, s.members, 15*time.Second)
	if err != nil {
		return r, err
	}
	anomalous := lastMembers(c, s.anomalous)
	stall, err := sim.Parse(fmt.Sprintf("stall %s for %dms", strings.Join(anomalous, ","), duration))
	if err != nil {
		return r, err
	}
	began, before, fp := c.Now(), messages(c), countFalsePositives(c, anomalous)
	declared := map[string][]float64{} // by subject: when healthy members declared it dead
	c.Watch(func(by string, e sim.Event) {
		if elapsed := c.Now() - began; elapsed < stall.For && e.Kind == sim.Failed && !slices.Contains(anomalous, by) {
			declared[e.Name] = append(declared[e.Name], elapsed.Seconds())
		}
	})
	for {
		if err := c.Do("%v", stall); err != nil {
			return r, err
		}
		c.Run(stall.For)
		if c.Now()-began >= s.span {
			break
		}
		c.Run(time.Duration(interval) * time.Millisecond)
	}
	r.falsePositives, r.messages, r.seconds = *fp, messages(c)-before, (c.Now() - began).Seconds()
	for _, name := range anomalous {
		times := declared[name]
		if len(times) > 0 {
			r.first = append(r.first, times[0])
		}
		if len(times) == s.members-s.anomalous {
			r.full = append(r.full, times[len(times)-1])
		}
	}
	return r, c.Err()
}

func meanFP(runs []intervalRun) float64 {
	return mean(column(runs, func(r intervalRun) float64 { return float64(r.all) }))
}

// messageRate returns the messages per member and second.
func (s intervalSample) messageRate(runs []intervalRun) float64 {
	return mean(column(runs, func(r intervalRun) float64 { return float64(r.messages) })) /
		mean(column(runs, func(r intervalRun) float64 { return r.seconds })) / float64(s.members)
}

// An fpTotal is a number of false positives, and the number of runs that had them.
type fpTotal struct {
	falsePositives
	runs int
}

func (t fpTotal) cells(baseline fpTotal) []string {
	perRun := func(t fpTotal, count int) float64 { return float64(count) / float64(t.runs) }
	fp := perRun(t, t.all)
	return []string{number("%.2f", fp), number("%.1f", 100*fp/perRun(baseline, baseline.all)), number("%.3f", perRun(t, t.atHealthy))}
}

func (s intervalSample) falsePositiveTable(runs [ruleSets][]intervalRun) table {
	t := newTable(fmt.Sprintf("**False positives** (Lifeguard, table IV): %d of %d members stall repeatedly for %v s. "+
		"One run for each combination of %d durations and %d intervals.",
		s.anomalous, s.members, s.span.Seconds(), len(s.durations), len(s.intervals)),
		"Rules", "Source", "FP per run", "% of SWIM", "FP- per run", "Runs with FP-")
	tableIV := []fpTotal{swim: {falsePositives{339002, 1326}, 4320}, lifeguard: {falsePositives{5193, 25}, 4320}}
	sixteen := []fpTotal{swim: {falsePositives{34000, 90}, 480}, lifeguard: {falsePositives{570, 0}, 480}} // read from the paper's plots
	var measured [ruleSets]fpTotal
	for rules := range runs {
		add := func(source string, totals []fpTotal, affected string) {
			t.add(slices.Concat([]string{ruleName(rules), source}, totals[rules].cells(totals[swim]), []string{affected})...)
		}
		if rules != nekton {
			add("published, 1 to 32 slow", tableIV, none)
			add("published, 16 slow", sixteen, none)
		}
		total, affected := &measured[rules], 0
		for _, r := range runs[rules] {
			total.all, total.atHealthy, total.runs = total.all+r.all, total.atHealthy+r.atHealthy, total.runs+1
			affected += min(1, r.atHealthy)
		}
		add(fmt.Sprintf("measured, %d slow", s.anomalous), measured[:], fmt.Sprintf("%d of %d", affected, total.runs))
	}
	return t
}

func (s intervalSample) costTable(runs [ruleSets][]intervalRun) table {
	longest := slices.Max(s.durations) // a shorter anomaly can end before it is detected, which would leave out the slow cases
	t := newTable(fmt.Sprintf("**Latency and load** (Lifeguard, tables V and VI), from the same runs. "+
		"Times are medians over the members in the first anomaly of each run of %d ms.", longest),
		"Rules", "Source", "First detection, s", "Full dissemination, s", "Messages per member and second", "% of SWIM")
	published := [][]string{
		swim:      {"12.44", "12.90", "6.6", "100"},
		lifeguard: {"12.45", "12.91", "7.3", "111"},
	}
	median := func(times []float64) string { return number("%.2f", percentile(times, 50)) }
	for rules := range runs {
		if rules != nekton {
			t.add(append([]string{ruleName(rules), "published"}, published[rules]...)...)
		}
		var first, full []float64
		for _, r := range runs[rules] {
			if r.duration == longest {
				first, full = append(first, r.first...), append(full, r.full...)
			}
		}
		rate := s.messageRate(runs[rules])
		t.add(ruleName(rules), fmt.Sprintf("measured, %d detections", len(first)), median(first), median(full),
			number("%.1f", rate), number("%.0f", 100*rate/s.messageRate(runs[swim])))
	}
	return t
}

// plot shows a statistic of the runs against the duration of their anomalies.
func (s intervalSample) plot(runs [ruleSets][]intervalRun, label string, statistic func([]intervalRun) float64) panel {
	p := panel{title: fmt.Sprintf("%d of %d members stall", s.anomalous, s.members), x: "anomaly duration, ms", y: label, logX: true}
	for rules := range runs {
		for group := range slices.Chunk(runs[rules], len(s.intervals)) {
			p.add(rules, float64(group[0].duration), statistic(group))
		}
	}
	return p
}
