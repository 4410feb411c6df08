package lab

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/sim"
)

// commands returns the lines of a scenario file, without its comments and traces.
func commands(text string) []string {
	text = regexp.MustCompile(`(?m)^(#.*|----\n(.+\n)*)`).ReplaceAllString(text, "")
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// playToTheEnd returns the events of a scenario up to the end of its last command. A command that fails is an error.
func playToTheEnd(t *testing.T, name string, lines []string) []Moment {
	t.Helper()
	answer, err := new(Simulator).Answer(t.Context(), Request{Lines: lines, Until: time.Minute})
	end := slices.IndexFunc(answer.Moments, func(m Moment) bool { return m.Kind == "line" && m.Count == len(lines) })
	if err != nil || end < 0 {
		t.Fatalf("%s has not ended within a minute: %v", name, err)
	}
	for _, m := range answer.Moments {
		if m.Kind == "wrong" {
			t.Errorf("%s: %s", name, m.What)
		}
	}
	return answer.Moments[:end]
}

// playLesson returns what the page shows of a lesson under a rule set: the events from the command that turns tracing on.
func playLesson(t *testing.T, name, rules string) []Moment {
	t.Helper()
	text, err := fs.ReadFile(sim.Scenarios, "stories/"+name+".txt")
	if err != nil {
		t.Fatal(err)
	}
	if variant, err := scenarios.ReadFile("variants/" + name + ".txt"); err == nil && rules != "nekton" {
		text = variant
	}
	lines := append([]string{"set Rules " + rules}, commands(string(text))...)
	first := slices.IndexFunc(lines, func(line string) bool { return line == "tell packets" || line == "tell events" })
	moments := playToTheEnd(t, name+" under "+rules, lines)
	return moments[slices.IndexFunc(moments, func(m Moment) bool { return m.Kind == "line" && m.Count == first }):]
}

// transcript describes events in one line each.
func transcript(moments []Moment) string {
	var b strings.Builder
	for _, m := range moments {
		switch m.Kind {
		case "packet", "stream":
			fmt.Fprintln(&b, strings.TrimSpace(fmt.Sprintf("%s %s>%s %s %s", m.Kind, m.From, m.To, m.What, m.Fate)))
		case "belief", "event":
			fmt.Fprintf(&b, "%s: %s\n", m.By, m.What)
		case "timer":
			fmt.Fprintf(&b, "%s: %s has %d confirmations\n", m.By, m.Of, m.Count)
		}
	}
	return b.String()
}

// The answers in page/lessons.js say what happens in each lesson's run. A change of the protocol can make them untrue.
func TestEachLessonsRunBearsOutItsAnswer(t *testing.T) {
	testkit.SkipIfShort(t)
	const all, papers = "swim lifeguard nekton", "swim lifeguard"
	claims := []struct{ lesson, rules, happens, never string }{
		{"probe", all, `a>b ping lost\n(?s:.*)a>c ping-req b\n(?s:.*)b>c ack\n.*c>a ack`, `suspect`},
		{"lost-packet", papers, `a>b ping lost\n(?s:.*)a>c ping-req b\n(?s:.*)c>a ack`, `suspect|a>b ping\n`},
		{"lost-packet", "nekton", `a>b ping lost\n(?s:.*)a>b ping\n`, `suspect|ping-req`},
		{"piggyback", papers, `ack, values`, `>\w values|stream`},
		{"piggyback", "nekton", `ack, values(?s:.*)push-pull`, `>\w values|push-pull.*\n.*updated`},
		{"gossip-rounds", all, `>\w values`, `stream`},
		{"refutation", all, `b suspect(?s:.*)b: b refuted`, `dead`},
		{"host-failure", "swim", `ping-req d(?s:.*)d has 0 confirmations(?s:.*)d dead`, `nack|[1-3] confirmations`},
		{"host-failure", "lifeguard nekton", `ping-req d(?s:.*)nack(?s:.*)(d has 3 confirmations(?s:.*)){4}d dead`, `refuted`},
		{"slow-member", "swim", `a: [bcd] dead`, `[bcd]: \w dead`},
		{"slow-member", "lifeguard", `a: [bcd] suspect`, `dead`},
		{"slow-member", "nekton", `a: a refuted`, `: [bcd] (suspect|dead)`},
		{"crash", papers, `ping-req d(?s:.*)d dead(?s:.*)d alive`, `refused(?s:.*): d dead`},
		{"crash", "nekton", `connect refused(?s:.*)d dead(?s:.*)d alive`, `refuted`},
		{"partition", all, `d: InMajority false(?s:.*)d: InMajority true`, `[abc]: InMajority false`},
		{"cut-off", "swim", `(a: [bcd] dead(?s:.*)){3}[cd]: b dead(?s:.*)b: b refuted`, `isolated`},
		{"cut-off", "lifeguard", `((b: b|c: c|d: d) refuted(?s:.*)){3}`, `: [bcd] dead`},
		{"cut-off", "nekton", `a: isolated(?s:.*)a: [bcd] dead(?s:.*)a: reconnected`, `[bcd]: [bcd] (suspect|dead)`},
		{"join", all, `b>a push-pull(?s:.*)d>c ping`, `suspect`},
		{"farewell", all, `(>d ack, d left(?s:.*)){3}leave acknowledged`, `suspect`},
	}

	unchecked := map[string]bool{}
	page, err := fs.ReadFile(Files(), "lessons.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, lesson := range regexp.MustCompile(`(?m)^  '([\w-]+)': \{`).FindAllSubmatch(page, -1) {
		for rules := range strings.FieldsSeq(all) {
			unchecked[fmt.Sprintf("%s under %s", lesson[1], rules)] = true
		}
	}

	for _, c := range claims {
		for rules := range strings.FieldsSeq(c.rules) {
			name := c.lesson + " under " + rules
			if !unchecked[name] {
				t.Errorf("the page has no lesson %s", name)
			}
			delete(unchecked, name)
			run := transcript(playLesson(t, c.lesson, rules))
			if !regexp.MustCompile(c.happens).MatchString(run) || regexp.MustCompile(c.never).MatchString(run) {
				t.Errorf("%s: want %q, and never %q, in:\n%s", name, c.happens, c.never, run)
			}
		}
	}
	if len(unchecked) > 0 {
		t.Errorf("no claim covers %v", unchecked)
	}
}

// A timer is computed beside the protocol, so this test holds it to the deadline that the node really has.
func TestASuspectIsDeclaredDeadWhenItsTimerEnds(t *testing.T) {
	testkit.SkipIfShort(t)
	faults := [][]string{
		{"poweroff n1"},
		{"poweroff n1,n2"},
		{"kill n1"},
		{"split n0,n1 from others"},
		{"split n1 from others"},
		{"start x", "poweroff n1"},
	}
	for _, rules := range []string{"swim", "lifeguard", "nekton"} {
		expired := 0
		for i, fault := range faults {
			setup := []string{"set Rules " + rules, "set SuspicionMult 3", "set ProbeInterval 700ms", fmt.Sprint("start n0..n", 3+2*i), "wait 3s"}
			ends := map[[2]string]time.Duration{}
			for _, m := range playToTheEnd(t, rules, slices.Concat(setup, fault, []string{"wait 25s"})) {
				pair := [2]string{m.By, m.Of}
				end := ends[pair]
				if end != 0 && m.At > end+slice {
					t.Errorf("%s, %q: %s still has a timer for %s at %v, which has ended at %v", rules, fault, m.By, m.Of, m.At, end)
				}
				switch {
				case m.Kind == "timer" && m.Ends == 0:
					delete(ends, pair)
				case m.Kind == "timer":
					ends[pair] = max(m.Ends, m.At) // a timer that shrinks can be over at once
				case m.State == "dead" && m.At == end:
					expired++
				}
			}
		}
		if expired < len(faults) {
			t.Errorf("%s: %d suspects were declared dead just when their timer ended, want at least %d", rules, expired, len(faults))
		}
	}
}
