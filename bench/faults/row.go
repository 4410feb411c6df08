package main

import (
	"fmt"
	"strings"
)

// A row has the outcomes of a scenario.
type row struct {
	scenario scenario
	samples  [2]*sample // memberlist's comes first
}

// A sample has the runs of one worker.
type sample struct {
	worker worker
	runs   []outcome
}

func newRow(s scenario, programs [2]string) *row {
	return &row{s, [2]*sample{{worker: worker(programs[0])}, {worker: worker(programs[1])}}}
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

func (r *row) losses() []string {
	return judge(r.scenario.String(), r.samples[0].runs, r.samples[1].runs, costs())
}

func header() string {
	text := "| memberlist / nekton |"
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
