package lab

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/sim"
)

var crash = []string{"start a,b,c,d", "expect agreed within 1s", "wait 10s", "kill d", "expect a,b,c hold d dead within 10s",
	"publish a colour"}

// runInChunks runs a scenario in requests of the given length, and returns its events. It omits events of kind node, whose timestamps
// depend on when the player polls.
func runInChunks(t *testing.T, s *Simulator, lines []string, until, piece time.Duration) (all []string) {
	t.Helper()
	for from := time.Duration(0); from < until; {
		answer, err := s.Answer(t.Context(), Request{lines, from, min(until, from+piece)})
		if err != nil || answer.Again != (from == 0) {
			t.Fatalf("at %v: played again: %v; %v", from, answer.Again, err)
		}
		for _, m := range answer.Moments {
			if m.Kind != "node" {
				all = append(all, fmt.Sprintf("%+v", m))
			}
		}
		from = answer.Now
	}
	return all
}

func TestChunkedRequestsGiveTheSameEvents(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	whole := runInChunks(t, new(Simulator), crash, 15*time.Second, time.Hour)
	for _, piece := range []time.Duration{time.Millisecond / 3, 17 * time.Millisecond, time.Second} {
		if got := runInChunks(t, new(Simulator), crash, 15*time.Second, piece); !slices.Equal(got, whole) {
			t.Errorf("in pieces of %v, other things happen: %d instead of %d", piece, len(got), len(whole))
		}
	}
}

// A wait command stops at the requested time, even if it is written with a tab.
func TestAWaitStopsAtTheRequestedTime(t *testing.T) {
	answer, err := new(Simulator).Answer(t.Context(), Request{Lines: []string{"start a,b", "wait\t4s"}, Until: time.Second})
	if err != nil || answer.Now != time.Second {
		t.Errorf("it is at %v: %v", answer.Now, err)
	}
}

// The lab and nekton sim produce the same events for a scenario.
func TestEventsMatchTheSimulatorsTrace(t *testing.T) {
	var trace strings.Builder
	c := sim.New(sim.LAN())
	c.Trace(&trace)
	if err := c.Play(t.Context(), strings.Join(crash, "\n")+"\nwait 1s", io.Discard); err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	answer, err := new(Simulator).Answer(t.Context(), Request{Lines: crash, Until: c.Now()})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range answer.Moments {
		if m.Kind == "belief" || m.Kind == "event" {
			fmt.Fprintf(&got, "%9.3f  %s: %s\n", m.At.Seconds(), m.By, m.What)
		}
	}
	if got.String() != trace.String() || !strings.Contains(got.String(), "a: d dead") {
		t.Errorf("got\n%swant\n%s", &got, &trace)
	}
}

// Adding a command continues the cached run. The scenario is replayed only if the edit changes its past.
func TestAddingACommandContinuesTheCachedRun(t *testing.T) {
	var s Simulator
	lines := slices.Clone(crash)
	lines[3] = "poweroff d" // takes several seconds to detect
	first := runInChunks(t, &s, lines, 17*time.Second, time.Second)
	changed := append(slices.Clone(lines[:4]), "wait 1999ms", "kill c")
	answer, err := s.Answer(t.Context(), Request{changed, 17 * time.Second, 20 * time.Second})
	if err != nil || !answer.Again {
		t.Errorf("something else would have happened by then, and it was not played again: %v", err)
	}
	changed[4] = "wait 2s"
	runInChunks(t, &s, lines, 11*time.Second, time.Second)
	if answer, err = s.Answer(t.Context(), Request{changed, 11 * time.Second, 20 * time.Second}); err != nil || answer.Again {
		t.Errorf("played again: %v, %v", answer.Again, err)
	}
	if len(first) == 0 || !slices.ContainsFunc(answer.Moments, func(m Moment) bool { return m.Of == "c" && m.State == "dead" }) {
		t.Error("c was killed, and nobody noticed")
	}
}

// Existing members receive a metadata value when it is published, and new members when they join.
func TestMetadataVersionsAreRecordedPerNode(t *testing.T) {
	lines := []string{"start a,b", "wait 1s", "publish a colour", "wait 1s", "publish a colour", "wait 1s", "start c"}
	answer, err := new(Simulator).Answer(t.Context(), Request{Lines: lines, Until: 5 * time.Second})
	reads := map[string]int{}
	for _, m := range answer.Moments {
		if m.Kind == "value" && m.Of == "a" && m.Key == "colour" {
			reads[m.By] = m.Count
		}
	}
	if err != nil || reads["a"] != 2 || reads["b"] != 2 || reads["c"] != 2 {
		t.Errorf("they read %v: %v", reads, err)
	}
}

func TestTheNodesOfASettledClusterListEachOther(t *testing.T) {
	listed := map[string]bool{}
	for _, m := range playToTheEnd(t, "settle", []string{"settle a,b,c"}) {
		if m.Kind == "belief" && m.State == "alive" {
			listed[m.By+" lists "+m.Of] = true
		}
	}
	if len(listed) != 6 {
		t.Errorf("got %v, want each of three nodes to list the other two", listed)
	}
}

func TestCommandErrorsAreReported(t *testing.T) {
	for line, want := range map[string]string{
		"kil a":                       `unknown command "kil"`,
		"kill x":                      "x was never started",
		"start n0..n200":              "at most 200 nodes",
		"expect a hold b dead":        "a sees b as alive",
		"set Nothing 1":               "before the first start",
		"publish a colour of 1000000": "",
	} {
		answer, err := new(Simulator).Answer(t.Context(), Request{Lines: []string{"start a,b", "wait 1s", line}, Until: 2 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, m := range answer.Moments {
			if m.Kind == "wrong" {
				got += m.What
			}
		}
		if !strings.Contains(got, want) || want == "" && got != "" || answer.Now != 2*time.Second {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestLinksLeadToTheCode(t *testing.T) {
	for what, place := range sources() {
		name, at, _ := strings.Cut(place, "#L")
		f, err := os.Open(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(what, err)
		}
		defer f.Close()
		lines, text := bufio.NewScanner(f), ""
		for n := 1; lines.Scan(); n++ {
			if fmt.Sprint(n) == at {
				text = lines.Text()
			}
		}
		if !strings.HasPrefix(text, "func ") {
			t.Errorf("%s: %s has %q", what, place, text)
		}
	}
}

// The steps that the papers describe link to the papers' files, and not to those of an extension.
func TestThePapersStepsLinkToThePapersFiles(t *testing.T) {
	places := sources()
	for step, want := range map[string]string{
		"probe": "swim/probe/probe.go", "answer": "swim/probe/probe.go", "apply": "swim/member/precedence.go",
		"suspicion": "swim/member/suspicion.go", "expire": "swim/member/suspicion.go", "piggyback": "swim/gossip/queue.go",
	} {
		if got, _, _ := strings.Cut(places[step], "#"); got != want {
			t.Errorf("%s links to %s, want %s", step, got, want)
		}
	}
}

// Every documentation section and source location that the page refers to must exist.
func TestThePagesReferencesExist(t *testing.T) {
	read := func(name string) string {
		b, err := fs.ReadFile(Files(), name)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	protocol, err := os.ReadFile("../../docs/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	sentences := read("sentences.js")
	for _, section := range regexp.MustCompile(`: \['([^']+)', '([^']+)'\]`).FindAllStringSubmatch(sentences, -1) {
		anchor := strings.ReplaceAll(regexp.MustCompile(`[^\p{L}\d -]`).ReplaceAllString(strings.ToLower(section[1]), ""), " ", "-")
		if !strings.Contains(string(protocol), "\n## "+section[1]+"\n") || section[2] != anchor {
			t.Errorf("docs/protocol.md has no section %q at %q", section[1], section[2])
		}
	}
	places, used := sources(), regexp.MustCompile(`say\('(\w+)', '([\w -]+)'`).FindAllStringSubmatch(sentences, -1)
	for _, place := range used {
		if !strings.Contains(sentences, "\n  "+place[1]+": ['") {
			t.Errorf("the page wants to show the section %q", place[1])
		}
		if places[place[2]] == "" {
			t.Errorf("the page wants to show the code of %q", place[2])
		}
	}
	if len(used) < 20 {
		t.Errorf("%d places: the page is written in another way", len(used))
	}
}

func TestOversizedScenariosAreOmitted(t *testing.T) {
	texts, err := new(Simulator).Texts()
	has := func(name string) bool {
		return slices.ContainsFunc(texts.Stories, func(s Story) bool { return s.Name == name })
	}
	if err != nil || !has("consul-8435") || has("memberlist-253") { // they have 100 and 506 nodes
		t.Error(err, texts.Stories)
	}
}

func TestAPageShows200Nodes(t *testing.T) {
	for line, fits := range map[string]bool{
		"start n0..n199": true, "start n0..n200": false, "split n0..n99 from n100..n199": true, "split n0..n199 from others": true,
	} {
		a, err := sim.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if err := newPlayer().checkSize(a); (err == nil) != fits {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// Each exercise meets its own expectations, and has exactly one correct answer.
func TestExercisesRunAndHaveOneCorrectAnswer(t *testing.T) {
	texts, err := new(Simulator).Texts()
	if err != nil || len(texts.Riddles) < 4 {
		t.Fatal(texts.Riddles, err)
	}
	for _, riddle := range texts.Riddles {
		playToTheEnd(t, riddle.Name, commands(riddle.Text))
		for kind, want := range map[string]int{"# ": 2, "#@ ": 1, "#+ ": 1, "#! ": 1} {
			if got := strings.Count("\n"+riddle.Text, "\n"+kind); got != want {
				t.Errorf("%s has %d lines with %q, want %d", riddle.Name, got, kind, want)
			}
		}
	}
}
