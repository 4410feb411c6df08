package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"testing/synctest"
)

// A scenario is a row of the table.
type scenario struct {
	caller    caller
	condition condition
}

func (s scenario) String() string { return s.caller.name + "/" + s.condition.name }

// scenarios returns those whose names match a pattern.
func scenarios(pattern *regexp.Regexp) (list []scenario) {
	for _, caller := range callers() {
		for _, condition := range conditions() {
			if s := (scenario{caller, condition}); pattern.MatchString(s.String()) {
				list = append(list, s)
			}
		}
	}
	return list
}

// work plays a scenario with the library that this program is built with, prints the outcomes as JSON, and exits. Only a test can have
// virtual time.
func work(s scenario, runs int) {
	test := func(t *testing.T) {
		outcomes := make([]outcome, runs)
		for i := range outcomes {
			synctest.Test(t, func(t *testing.T) { outcomes[i] = play(t, s) })
		}
		if err := json.NewEncoder(os.Stdout).Encode(outcomes); err != nil {
			t.Fatal(err)
		}
	}
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: s.String(), F: test}}, nil, nil)
}

// A worker is the path of a build of this program.
type worker string

func (w worker) play(s scenario, runs int) (outcomes []outcome, err error) {
	command := exec.Command(string(w), "-worker", "-rows", "^"+s.String()+"$", "-runs", fmt.Sprint(runs))
	command.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400")
	out, err := command.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("play %v: %w\n%s", s, err, out)
	}
	err = json.NewDecoder(bytes.NewReader(out)).Decode(&outcomes)
	return outcomes, err
}
