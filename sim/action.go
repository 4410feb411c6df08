package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An Action is one command of a scenario: it changes the cluster, advances time, or checks an expectation. [Language] lists all commands.
type Action struct {
	form *form

	Who, Whom  []string // node names, or the single word "all" or "others"
	Key, Value string
	Share      float64 // from 0 to 1
	Number     int
	By         time.Duration // the amount of a delay or clock change
	For        time.Duration // the duration, or the timeout of an expectation
	Every      time.Duration // the interval at which the command repeats
}

// Parse parses one command. If the command is known but malformed, the error includes its syntax.
func Parse(line string) (Action, error) {
	words := strings.Fields(line)
	if len(words) == 0 {
		return Action{}, fmt.Errorf("sim: empty command")
	}
	var problem error
	fewest := len(words) // that were left when something was wrong
	for _, f := range forms() {
		a, left, err := f.read(words)
		if err == nil {
			return a, nil
		}
		if left < fewest {
			fewest, problem = left, fmt.Errorf("%w; want: %s", err, f.text)
		}
	}
	if problem == nil {
		problem = fmt.Errorf("unknown command %q; see nekton sim -help", words[0])
	}
	return Action{}, fmt.Errorf("sim: %q: %w", line, problem)
}

// read reads a line in the way in which the text of a form is written: words in capitals
// stand for arguments, and what is in brackets may be left out. It returns how many words were
// left when something was wrong.
func (f *form) read(words []string) (a Action, left int, err error) {
	a.form = f
	absent := false
	for _, want := range strings.Fields(f.text) {
		if strings.HasPrefix(want, "[") {
			absent = len(words) == 0 || words[0] != want[1:]
		}
		if !absent {
			if len(words) == 0 {
				return a, 0, fmt.Errorf("missing argument")
			}
			if err := a.take(strings.Trim(want, "[]"), words[0]); err != nil {
				return a, len(words), err
			}
			words = words[1:]
		}
		absent = absent && !strings.HasSuffix(want, "]")
	}
	if len(words) > 0 {
		return a, len(words), fmt.Errorf("unexpected %q", words[0])
	}
	return a, 0, nil
}

// take reads one word.
func (a *Action) take(want, word string) (err error) {
	switch want {
	case "WHO":
		a.Who, err = names(word)
	case "WHOM":
		a.Whom, err = names(word)
	case "KEY", "NAME":
		a.Key = word
	case "VALUE":
		a.Value = word
	case "STATE":
		if a.Value = word; !slices.Contains(states(), word) {
			err = fmt.Errorf("unknown state %q (valid: %s)", word, strings.Join(states(), ", "))
		}
	case "SHARE":
		a.Share, err = strconv.ParseFloat(strings.TrimSuffix(word, "%"), 64)
		if a.Share /= 100; err != nil || !(a.Share >= 0 && a.Share <= 1) || !strings.HasSuffix(word, "%") {
			err = fmt.Errorf("%q is not a percentage from 0%% to 100%%", word)
		}
	case "NUMBER":
		a.Number, err = strconv.Atoi(word)
	case "MORE":
		a.By, err = time.ParseDuration(word)
	case "TIME":
		a.For, err = time.ParseDuration(word)
	case "GAP":
		if a.Every, err = time.ParseDuration(word); err == nil && a.Every > 0 && a.Every < shortest {
			err = fmt.Errorf("interval %v is too short: the run would never end", a.Every)
		}
	default:
		if word != want {
			err = fmt.Errorf("found %q instead of %q", word, want)
		}
	}
	return err
}

// shortest is the least time between two repetitions, or two probes. The network takes 200 times as long for a packet.
const shortest = time.Microsecond

// states are the words for STATE.
func states() []string {
	return []string{"alive", "suspect", "listed", "dead", "left", "unknown", "gone"}
}

// String returns the command in the syntax that [Parse] accepts.
func (a Action) String() string {
	var line []string
	option := -1 // where the latest brackets begin
	for _, want := range strings.Fields(a.form.text) {
		if strings.HasPrefix(want, "[") {
			option = len(line)
		}
		word := a.word(strings.Trim(want, "[]"))
		if word == "" && option < 0 {
			word = "0" // what is outside of brackets is there
		}
		line = append(line, word)
		if strings.HasSuffix(want, "]") {
			if word == "" {
				line = line[:option]
			}
			option = -1
		}
	}
	return strings.Join(line, " ")
}

// word is what an argument looks like; empty if there is none.
func (a *Action) word(want string) string {
	switch want {
	case "WHO":
		return short(a.Who)
	case "WHOM":
		return short(a.Whom)
	case "KEY", "NAME":
		return a.Key
	case "VALUE", "STATE":
		return a.Value
	case "SHARE":
		return strconv.FormatFloat(100*a.Share, 'g', 15, 64) + "%"
	case "NUMBER":
		if a.Number == 0 {
			return ""
		}
		return strconv.Itoa(a.Number)
	case "MORE":
		return span(a.By)
	case "TIME":
		return span(a.For)
	case "GAP":
		return span(a.Every)
	}
	return want
}

// span is a time without zeros at its end.
func span(d time.Duration) string {
	if d == 0 {
		return ""
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// maxNames is how many nodes a line may name. Each takes some 7 kB.
const maxNames = 1 << 20

// names reads "a,n0..n9".
func names(word string) ([]string, error) {
	var all []string
	for _, part := range strings.Split(word, ",") {
		first, last, several := strings.Cut(part, "..")
		if first == "" {
			return nil, fmt.Errorf("%q has an empty name", word)
		}
		if !several {
			all = append(all, first)
			continue
		}
		stem, from := number(first)
		stem2, to := number(last)
		if from < 0 || to < from || stem != stem2 {
			return nil, fmt.Errorf("%q is not a range such as n0..n9", part)
		}
		if to-from >= maxNames-len(all) {
			return nil, fmt.Errorf("%q expands to more than %d nodes", word, maxNames)
		}
		for i := from; i <= to; i++ {
			all = append(all, stem+strconv.Itoa(i))
		}
	}
	return all, nil
}

// short is the reverse of names.
func short(names []string) string {
	var parts []string
	for i := 0; i < len(names); {
		stem, n := number(names[i])
		end := i + 1
		for n >= 0 && end < len(names) && names[end] == stem+strconv.Itoa(n+end-i) {
			end++
		}
		if end-i > 2 {
			parts = append(parts, names[i]+".."+names[end-1])
		} else {
			parts = append(parts, names[i:end]...)
		}
		i = end
	}
	return strings.Join(parts, ",")
}

// number divides a name into its stem and the number at its end; -1 if there is none.
func number(name string) (stem string, n int) {
	stem = strings.TrimRight(name, "0123456789")
	n, err := strconv.Atoi(name[len(stem):])
	if err != nil {
		return name, -1
	}
	return stem, n
}

// several reports whether a word stands for nodes that it does not name.
func several(who []string) bool {
	return who == nil || slices.Equal(who, []string{"all"}) || slices.Equal(who, []string{"others"})
}

// choose returns the names that are meant.
func (c *Cluster) choose(who, except []string) []string {
	switch {
	case who == nil || slices.Equal(who, []string{"all"}):
		return c.names
	case slices.Equal(who, []string{"others"}):
		return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return slices.Contains(except, name) })
	}
	return who
}
