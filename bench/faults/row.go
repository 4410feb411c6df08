package main

import (
	"fmt"
	"slices"
	"strings"
)

// A row has the outcomes of a scenario.
type row struct {
	scenario scenario
	samples  []*sample // memberlist's comes first
}

// A sample has the runs of one worker.
type sample struct {
	worker   worker
	accepted []cost
	runs     []outcome
}

func newRow(s scenario, programs [2]string) *row {
	r := &row{s, []*sample{
		{worker: worker{program: programs[0]}},
		{worker: worker{program: programs[1]}, accepted: slices.Concat(costs(), stalls())},
	}}
	if s.caller.reliable {
		r.samples = append(r.samples, &sample{worker: worker{program: programs[1], calls: true}, accepted: costs()})
	}
	return r
}

// confirmingRuns are added to a row with a loss, since a few runs with a busy transport can differ severalfold by chance.
const confirmingRuns = 20

func (r *row) measure(runs int) error {
	err := r.addRuns(runs)
	if err != nil || len(r.losses()) == 0 {
		return err
	}
	return r.addRuns(confirmingRuns)
}

func (r *row) addRuns(count int) error {
	for _, s := range r.samples {
		runs, err := s.worker.play(r.scenario, count)
		if err != nil {
			return err
		}
		s.runs = append(s.runs, runs...)
	}
	return nil
}

func (r *row) losses() (losses []string) {
	for _, s := range r.samples[1:] {
		name := r.scenario.String()
		if s.worker.calls {
			name += " with NEKTON_MEMBERLIST_CALLS=1"
		}
		losses = append(losses, judge(name, r.samples[0].runs, s.runs, s.accepted)...)
	}
	return losses
}

func header() string {
	text := "| memberlist / nekton / with the variable |"
	for _, f := range figures() {
		text += " " + f.title + " |"
	}
	return text + "\n| --- |" + strings.Repeat(" ---: |", len(figures()))
}

func (r *row) String() string {
	text := fmt.Sprintf("| %v |", r.scenario)
	for _, f := range figures() {
		var means []string
		for _, s := range r.samples {
			means = append(means, fmt.Sprintf("%.*f", f.decimals, f.mean(s.runs)))
		}
		text += " " + strings.Join(means, " / ") + " |"
	}
	return text
}
