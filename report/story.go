package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// A Moment is a change that several nodes have seen at about the same time.
type Moment struct {
	Change
	By []string `json:"by"` // who has seen it
}

// together is how far the same news may be apart on several nodes.
const together = 15 * time.Second

// History merges what all nodes have seen, the latest last. If a name is given, it has only what is about that member.
func (c *Cluster) History(name string) (list []*Moment) {
	var all []Moment
	for i := range c.Nodes {
		r := &c.Nodes[i]
		for _, change := range r.Changes {
			if name == "" || change.Member == name {
				change.Time = change.Time.Add(-r.Ahead)
				all = append(all, Moment{change, []string{r.Name}})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Moment) int { return a.Time.Compare(b.Time) })
	type witness struct {
		of   *Moment
		name string
	}
	open, seen := map[[2]string]*Moment{}, map[witness]bool{}
	for _, m := range all {
		key := [2]string{m.Member, m.What}
		if o := open[key]; o != nil && m.Time.Sub(o.Time) < together && !seen[witness{o, m.By[0]}] {
			o.By, seen[witness{o, m.By[0]}] = append(o.By, m.By[0]), true
			o.Why = o.Why.with(m.Why)
			continue
		}
		open[key], seen[witness{&m, m.By[0]}] = &m, true
		list = append(list, &m)
	}
	for _, m := range list {
		slices.Sort(m.By)
	}
	return list
}

// with returns what two nodes know together.
func (w *Why) with(o *Why) *Why {
	if w == nil || o == nil || w.Alone && !o.Alone {
		if o != nil {
			return o
		}
		return w
	}
	both := *w
	both.Accusers = slices.Clone(w.Accusers)
	for _, name := range o.Accusers {
		if !slices.Contains(both.Accusers, name) && !o.Alone {
			both.Accusers = append(both.Accusers, name)
		}
	}
	both.Refused, both.Waited = w.Refused || o.Refused, min(w.Waited, o.Waited)
	return &both
}

// Why tells in a few sentences how a member is, why, and what has happened to it.
func (c *Cluster) Why(name string) (story []string) {
	say := func(format string, args ...any) { story = append(story, fmt.Sprintf(format, args...)) }
	word := logs.Word(name)
	i := slices.IndexFunc(c.Nodes, func(r Reply) bool { return r.Name == name })
	states := map[string][]string{}
	for j := range c.Nodes {
		if r := &c.Nodes[j]; r.Err == nil && r.Name != name {
			m, listed := r.Sees(name)
			switch {
			case listed:
				states[m.State] = add(states[m.State], r.Name)
			case r.Summary && c.lists(name): // its summary leaves out whom it holds alive, as the first node does
				states[Alive] = add(states[Alive], r.Name)
			}
		}
	}
	for _, s := range [][2]string{{Failed, "has failed"}, {Suspect, "is suspect"}, {Left, "has left"}, {Alive, "is alive"}} {
		if by := states[s[0]]; len(by) > 0 {
			say("%s %s, %s %s.", word, s[1], verb(by, "says", "say"), c.who(by, name))
		}
	}
	if i >= 0 && c.Nodes[i].Err == nil {
		r := &c.Nodes[i]
		say("It runs, and has answered just now. It has been a member for %s.", Short(r.Time.Sub(r.Began)))
	}
	for _, f := range c.Findings(nil) {
		if !slices.Contains(f.Members, name) {
			continue
		}
		f.Members = []string{name}
		say("%v.", &f)
		if f.Do != "" {
			say("  What helps: %s.", f.Do)
		}
	}
	history := c.History(name)
	if len(story) == 0 && len(history) == 0 {
		return []string{"No member knows " + word + "."}
	}
	return append(story, c.tell(history)...)
}

// lists reports whether the first node, whose answer is whole, holds a member alive.
func (c *Cluster) lists(name string) bool {
	m, ok := c.Nodes[0].Sees(name)
	return ok && m.State == Alive
}

const allOthers = "all others"

// who names those who say something of a member.
func (c *Cluster) who(by []string, of string) string {
	others := 0
	for _, r := range c.Nodes {
		if r.Err == nil && r.Name != of {
			others++
		}
	}
	if len(by) >= max(others, 2) {
		return allOthers
	}
	return some(by)
}

// tell returns a line for each moment. Of what has happened again and again, it has the first time and the last two.
func (c *Cluster) tell(history []*Moment) (lines []string) {
	times := map[string]int{}
	for _, m := range history {
		times[m.What]++
	}
	done := map[string]int{}
	for _, m := range history {
		n := times[m.What]
		if done[m.What]++; done[m.What] == 2 && n > 4 {
			lines = append(lines, fmt.Sprintf("          … %d times more", n-3))
		}
		if i := done[m.What]; i == 1 || i > n-2 || n <= 4 {
			line := fmt.Sprintf("%s  %v", Clock(m.Time), m)
			if by := c.who(m.By, m.Member); by != allOthers && by != logs.Word(m.Member) {
				line += fmt.Sprintf(" (seen by %s)", by)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// Clock shows a time of today, or with its day, in the zone of this host.
func Clock(t time.Time) string {
	t = t.Local()
	if time.Since(t) > 12*time.Hour {
		return t.Format("Jan 2 15:04:05")
	}
	return t.Format("15:04:05")
}
