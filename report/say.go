package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// String returns "a and b got no answer, and it did not object within 4 s", and what else is known. It is empty if there is nothing
// to explain.
func (w *Why) String() string {
	if w == nil {
		return ""
	}
	var text []string
	switch {
	case w.Alone && !w.Refused: // who hears a refusal has a network
		text = append(text, "nobody at all answered this node, so it may have been cut off itself")
	case len(w.Accusers) > 0:
		text = append(text, some(w.Accusers)+" got no answer")
	case w.Told:
		text = append(text, "reported by a peer")
	}
	if w.Waited > 0 {
		text = append(text, "it did not object within "+Short(w.Waited))
	}
	if w.Refused {
		text = append(text, "its host said that nothing listens there")
	}
	if w.Others && !w.Alone {
		text = append(text, "others were suspect at the same time")
	}
	if w.Health > 1 && !w.Alone {
		text = append(text, "this node itself got few answers then")
	}
	return strings.Join(text, "; ")
}

// String returns "c failed: a and b got no answer", without the time.
func (c *Change) String() string {
	text := c.What
	switch c.What {
	case Suspect:
		text = "became suspect"
	case Alive:
		text = "is alive after all"
	case Moved:
		text = fmt.Sprint("moved to ", c.Addr)
	case Joined, Restarted, Returned:
		text = fmt.Sprintf("%s at %v", c.What, c.Addr)
	case Rivalled:
		text = fmt.Sprintf("has a rival: another process at %v has its name", c.Addr)
	}
	text = logs.Word(c.Member) + " " + logs.Sentence(text)
	if why := c.Why.String(); why != "" {
		text += ": " + why
	}
	return text
}

// Short returns a time in one unit: "12 ms", "1.2 s", "12 s", "3 min", "5 h", "2 d".
func Short(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return "< 1 ms"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return strings.Replace(fmt.Sprintf("%.1f s", d.Seconds()), ".0 ", " ", 1)
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d d", d/(24*time.Hour))
}

// some names a few members, and counts the rest.
func some(names []string) string {
	const few = 5
	var words []string
	for _, name := range names[:min(len(names), few+1)] {
		words = append(words, logs.Word(name))
	}
	switch n := len(names); {
	case n > few+1:
		return fmt.Sprintf("%s and %d others", strings.Join(words[:few], ", "), n-few)
	case n > 1:
		return strings.Join(words[:n-1], ", ") + " and " + words[n-1]
	}
	return strings.Join(words, "")
}

// verb returns the form of a verb for some names.
func verb(names []string, one, many string) string {
	if len(names) == 1 {
		return one
	}
	return many
}

// add returns names with another one, in order and once.
func add(names []string, name string) []string {
	if i, found := slices.BinarySearch(names, name); !found {
		return slices.Insert(names, i, name)
	}
	return names
}
