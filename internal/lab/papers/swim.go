package main

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// SWIM: Das, Gupta and Motivala, DSN 2002. The experiments are those of §5, figures 2 and 3a.

const (
	swimPeriod  = 2 * time.Second
	loadPeriods = 40 // as in figure 2

	publishedLoad     = 2.0                   // messages per member and period, at every size
	analyticDetection = math.E / (math.E - 1) // periods, §3.1
)

// A sizeClass is a range of group sizes in figure 3a, with the mean detection time in periods as read from that figure.
type sizeClass struct {
	from, to  int
	published float64
}

func (s sizeClass) middle() int { return (s.from + s.to) / 2 }

// swimSettings are those of the paper's prototype, which piggybacks all updates on probes.
func swimSettings() sim.Settings {
	s := sim.LAN()
	s.ProbeInterval, s.GossipInterval = swimPeriod, 0
	return s
}

func swimPaper(quick bool) (result, error) {
	sizes, crashes := []int{4, 8, 16, 28, 40, 55}, 100
	classes := []sizeClass{{8, 11, 1.1}, {12, 16, 3.25}, {17, 20, 2.0}, {21, 25, 1.27}, {26, 29, 2.05}, {30, 33, 1.4}, {34, 40, 1.17}}
	if quick {
		sizes, classes, crashes = sizes[:2], classes[:2], 10
	}
	loads, err := underEachRuleSet(len(sizes), func(rules, i int) (load, error) { return measureLoad(rules, i+1, sizes[i]) })
	if err != nil {
		return result{}, err
	}
	detections, err := underEachRuleSet(len(classes)*crashes, func(rules, i int) (detection, error) {
		return measureDetection(rules, i+1, classes[i/crashes].middle())
	})
	if err != nil {
		return result{}, err
	}
	loadTable, loadPanel := reportLoad(sizes, loads)
	detectionTable, detectionPanel := reportDetection(classes, crashes, detections)
	return result{[]table{detectionTable, loadTable}, [][]panel{{detectionPanel, loadPanel}}}, nil
}

// A load is the traffic of an idle group.
type load struct {
	mean      float64 // messages sent per member and period
	underFive float64 // the share of all pairs of member and period with fewer than five
}

func measureLoad(rules, seed, members int) (load, error) {
	c, err := form(rules, swimSettings(), seed, members, loadPeriods*swimPeriod) // until the joins are no longer piggybacked
	if err != nil {
		return load{}, err
	}
	sent := map[string]int{}
	c.Passages(func(p sim.Passage) { sent[p.From]++ })
	total, underFive := 0, 0
	for range loadPeriods {
		clear(sent)
		c.Run(swimPeriod)
		for _, name := range c.Names() {
			total += sent[name]
			if sent[name] < 5 {
				underFive++
			}
		}
	}
	pairs := float64(members * loadPeriods)
	return load{float64(total) / pairs, float64(underFive) / pairs}, c.Err()
}

func reportLoad(sizes []int, loads [ruleSets][]load) (table, panel) {
	t := newTable(fmt.Sprintf("**Load** (SWIM, figure 2): messages sent per member and period in an idle group, over %d periods. "+
		"In parentheses: how often a member sent fewer than five in a period.", loadPeriods),
		"Members", "Published", "SWIM", "Lifeguard", "nekton")
	p := panel{title: "Load of an idle group", x: "members", y: "messages per member and period", yMax: 3}
	for i, members := range sizes {
		cells := []string{fmt.Sprint(members), fmt.Sprintf("%.1f", publishedLoad)}
		if members == 28 { // the only size for which the paper gives the share
			cells[1] += " (99%)"
		}
		p.add(publishedModel, float64(members), publishedLoad)
		for rules := range loads {
			l := loads[rules][i]
			cells = append(cells, fmt.Sprintf("%.2f (%.1f%%)", l.mean, 100*l.underFive))
			p.add(rules, float64(members), l.mean)
		}
		t.add(cells...)
	}
	return t, p
}

// A detection has the times from a host failure, in periods, until any other member first reacts.
type detection struct {
	probed, suspected float64
}

// round returns the number of the period in which the first probe is sent. That is what the analysis of §3.1 counts, in which all
// members probe at the same instant.
func (d detection) round() float64 { return math.Floor(d.probed) + 1 }

func measureDetection(rules, seed, members int) (detection, error) {
	// The fractional parts of the multiples of the golden ratio spread the failures evenly over a period.
	phase := time.Duration(math.Mod(float64(seed)*math.Phi, 1) * float64(swimPeriod))
	c, err := form(rules, swimSettings(), seed, members, 5*swimPeriod+phase)
	if err != nil {
		return detection{}, err
	}
	victim, failed := c.Names()[seed%members], c.Now()
	d := detection{math.Inf(1), math.Inf(1)}
	elapsed := func() float64 { return float64(c.Now()-failed) / float64(swimPeriod) }
	c.Passages(func(p sim.Passage) {
		if p.To == victim && strings.Split(p.What, ",")[0] == "ping" {
			d.probed = min(d.probed, elapsed())
		}
	})
	c.Watch(func(_ string, e sim.Event) {
		if e.Kind == sim.Suspected && e.Name == victim {
			d.suspected = min(d.suspected, elapsed())
		}
	})
	if err := c.Do("poweroff %s", victim); err != nil {
		return d, err
	}
	// With round-robin probing, two probes of a member by the same prober are at most 2n-1 periods apart (§4.3).
	if _, ok := c.Until(time.Duration(2*members)*swimPeriod, func() bool { return !math.IsInf(d.suspected, 1) }); !ok {
		return d, errors.New("the failed member was never suspected")
	}
	return d, c.Err()
}

func reportDetection(classes []sizeClass, crashes int, detections [ruleSets][]detection) (table, panel) {
	t := newTable(fmt.Sprintf("**Detection time** (SWIM, figure 3a): the period in which a failed member is first probed. "+
		"Mean of %d host failures per size, with its 95%% confidence interval.", crashes),
		"Members", "Published (sizes)", "SWIM", "Lifeguard", "nekton")
	p := panel{title: "First detection of a failure", x: "members", y: "periods", yMax: 3}
	estimate := func(values []float64) string { return fmt.Sprintf("%.2f ± %.2f", mean(values), margin(values)) }
	for i, class := range classes {
		cells := []string{fmt.Sprint(class.middle()), fmt.Sprintf("%.2f (%d–%d)", class.published, class.from, class.to)}
		p.add(publishedModel, float64(class.middle()), analyticDetection)
		p.add(publishedData, float64(class.middle()), class.published)
		for rules := range detections {
			rounds := column(detections[rules][i*crashes:][:crashes], detection.round)
			cells = append(cells, estimate(rounds))
			p.add(rules, float64(class.middle()), mean(rounds))
		}
		t.add(cells...)
	}
	suspected := func(d detection) float64 { return d.suspected }
	t.add(row(detections, func(runs []detection) string { return estimate(column(runs, detection.round)) },
		"All sizes", fmt.Sprintf("%.2f (analysis)", analyticDetection))...)
	t.add(row(detections, func(runs []detection) string { return estimate(column(runs, suspected)) },
		"Periods to the first suspicion, mean", none)...)
	t.add(row(detections, func(runs []detection) string { return number("%.2f", percentile(column(runs, suspected), 99)) },
		"Periods to the first suspicion, p99", none)...)
	return t, p
}
