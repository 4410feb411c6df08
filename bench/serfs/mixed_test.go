package main

import (
	"encoding/base64"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/bench/either"
)

var quiet = flag.Duration("quiet", 3*time.Second, "how long nobody may suspect anybody")

// Agents on memberlist and on nekton live through all that happens to a cluster. All processes have
// to see what one of them does. Two of the three on nekton use fast crash detection.
func TestBothLibrariesAreOneCluster(t *testing.T) {
	programs, err := either.Build(t.TempDir(), "serfs")
	if err != nil {
		t.Fatal(err)
	}
	var processes []*process
	for i, name := range []string{"m1-", "n1-", "m2-", "n2-", "m3-", "n3-"} {
		p, err := startProcess(programs[i%2], name, 2, i >= 2)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.end)
		processes = append(processes, p)
	}
	living := 2 * len(processes)
	ask := func(p *process, what ...any) string {
		t.Helper()
		answer, err := p.do(what...)
		if err != nil {
			t.Fatalf("%v: %v", what, err)
		}
		return answer
	}
	see := func(what ...any) []string {
		t.Helper()
		began := time.Now()
		answers, err := all(processes, what...)
		if err != nil {
			t.Fatalf("%v: %v", what, err)
		}
		t.Logf("%v: after %v", what, time.Since(began).Round(time.Millisecond))
		return answers
	}
	for i, p := range processes { // each kind joins through the other
		ask(p, "join", processes[max(0, i-1)].addr)
	}
	see("alive", living)

	key := base64.StdEncoding.EncodeToString([]byte("fedcba9876543210"))
	for i, p := range processes[:2] {
		ask(p, "event", fmt.Sprint("event", i))
		see("heard", fmt.Sprint("event", i))
		ask(p, "tag", fmt.Sprint("tag", i))
		see("tagged", fmt.Sprint("tag", i))
	}
	for i, step := range []string{"install " + key, "use " + key, "remove " + base64.StdEncoding.EncodeToString(firstKey)} {
		if heard := ask(processes[i%2], step); heard != fmt.Sprint(living) {
			t.Errorf("%s of %d members: %s", heard, living, step)
		}
	}
	ask(processes[1], "event", "rotated")
	see("heard", "rotated")

	time.Sleep(*quiet)
	for i, doubts := range see("doubts") {
		if doubts != "0" {
			t.Errorf("%s has suspected somebody, or was suspected, %s times", processes[i].prefix, doubts)
		}
	}

	for range 2 { // one of each kind leaves, and then one of each kind is killed
		p := processes[0]
		processes, living = processes[1:], living-2
		ask(p, "leave")
		see("alive", living)
	}
	for _, names := range see("failed") {
		if strings.TrimSpace(names) != "" {
			t.Errorf("who left has failed: %s", names)
		}
	}
	for range 2 {
		processes[0].end()
		processes, living = processes[1:], living-2
		see("alive", living)
	}
}
