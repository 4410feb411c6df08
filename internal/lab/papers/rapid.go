package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// Rapid: Suresh, Malkhi, Gopalan, Porto Carreiro and Lokhandwala, USENIX ATC 2018. The experiments are those of figures 9 and 10, where
// 10 of 1000 members are faulty. The paper's results are plots of the member counts that the processes report, once per second.

// A networkFault is a scenario command, in which %s stands for the faulty members.
type networkFault struct {
	name, command string
	published     string // the range of memberlist's member counts, read from the figure
}

func networkFaults() []networkFault {
	return []networkFault{
		{"Flapping", "cut all to %s for 20s every 40s", "990 to 1000"},
		// The paper's text drops outbound packets, and its caption inbound ones.
		{"80% outbound loss", "lose 80%% from %s", "992 to 1000"},
		{"80% inbound loss", "lose 80%% to %s", "992 to 1000"},
	}
}

// A rapidSample is the size of the runs.
type rapidSample struct {
	members, faulty int
	span            time.Duration
}

// A rapidRun is the outcome of one fault.
type rapidRun struct {
	falsePositives
	removals float64 // how often a healthy member declared a faulty one dead, per pair of the two
	// For each second, the fewest and the most members that a healthy member lists.
	fewest, most []int
	differ       int // seconds in which healthy members have different lists
}

func rapidPaper(quick bool) (result, error) {
	s := rapidSample{200, 2, 160 * time.Second}
	if quick {
		s = rapidSample{20, 1, 80 * time.Second}
	}
	faults := networkFaults()
	runs, err := underEachRuleSet(len(faults), func(rules, i int) (rapidRun, error) { return s.run(rules, i+1, faults[i]) })
	if err != nil {
		return result{}, err
	}
	return s.report(faults, runs), nil
}

func (s rapidSample) run(rules, seed int, fault networkFault) (rapidRun, error) {
	var r rapidRun
	c, err := form(rules, sim.LAN(), seed, s.members, 15*time.Second)
	if err != nil {
		return r, err
	}
	healthy, faulty := c.Names()[:s.members-s.faulty], lastMembers(c, s.faulty)
	fp, removals := countFalsePositives(c, faulty), 0
	c.Watch(func(by string, e sim.Event) {
		if e.Kind == sim.Failed && slices.Contains(faulty, e.Name) && !slices.Contains(faulty, by) {
			removals++
		}
	})
	if err := c.Do(fault.command, strings.Join(faulty, ",")); err != nil {
		return r, err
	}
	for range s.span / time.Second {
		c.Run(time.Second)
		r.observe(c, healthy)
	}
	r.falsePositives, r.removals = *fp, float64(removals)/float64(len(healthy)*len(faulty))
	return r, c.Err()
}

// observe records what the healthy members list now. Suspects count as listed.
func (r *rapidRun) observe(c *sim.Cluster, healthy []string) {
	var counts []int
	views := map[string]bool{} // each as the names that it lacks
	names := c.Names()
	for _, observer := range healthy {
		node := c.Node(observer)
		var lacks []string
		for _, name := range names {
			if m, _ := node.Member(name); !m.State.Live() {
				lacks = append(lacks, name)
			}
		}
		counts, views[strings.Join(lacks, ",")] = append(counts, len(names)-len(lacks)), true
	}
	r.fewest, r.most = append(r.fewest, slices.Min(counts)), append(r.most, slices.Max(counts))
	if len(views) > 1 {
		r.differ++
	}
}

func (s rapidSample) report(faults []networkFault, runs [ruleSets][]rapidRun) result {
	t := newTable(fmt.Sprintf("**Flapping and lossy members** (Rapid, figures 9 and 10): %d of %d members are faulty for %v s. "+
		"One run each.", s.faulty, s.members, s.span.Seconds()),
		"Fault", "Rules", "Removals per faulty member", "Member count", "Views differ, s", "FP", "FP-")
	var panels [][]panel
	for i, fault := range faults {
		t.add(fault.name, "published: Rapid", "1", "1000, then 990", none, none, "0")
		t.add("", "published: memberlist", "repeated", fault.published, none, none, none)
		var panelRow []panel
		for rules := range runs {
			r := runs[rules][i]
			t.add("", ruleName(rules), fmt.Sprintf("%.1f", r.removals), fmt.Sprintf("%d to %d", slices.Min(r.fewest), slices.Max(r.most)),
				fmt.Sprint(r.differ), fmt.Sprint(r.all), fmt.Sprint(r.atHealthy))
			p := panel{title: fault.name + ": " + ruleName(rules), x: "seconds", y: "members listed", steps: true,
				yMin: float64(s.members-s.faulty) - 1.5, yMax: float64(s.members) + 0.5}
			for second := range r.fewest {
				p.add(rules, float64(second+1), float64(r.fewest[second]))
				p.add(upperBound, float64(second+1), float64(r.most[second]))
			}
			panelRow = append(panelRow, p)
		}
		panels = append(panels, panelRow)
	}
	return result{[]table{t}, panels}
}
