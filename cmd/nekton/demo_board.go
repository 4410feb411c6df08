package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// A board shows the story: as lines, or as a live table that is painted in place.
type board struct {
	out      io.Writer
	terminal *os.File // nil: lines
	actors   []*actor
	steps    []step
	step     int      // the current one
	seen     []string // the results of those before it
	began    time.Time
	awaits   string    // what has to be seen now
	since    time.Time // and since when
	lines    []string  // what happened
	pending  []remark  // what was not printed yet
	suspects map[[2]string]bool
	measured []measurement
}

// A remark is what several nodes say in the same words at nearly the same time.
type remark struct {
	at   time.Time
	who  []string
	text string
}

// A measurement is a duration, and what theory says about it.
type measurement struct {
	step, what string
	took       time.Duration
	theory     span
}

// The colors of a terminal, by their numbers.
const (
	bold   = "1"
	dim    = "2"
	red    = "31"
	green  = "32"
	yellow = "33"
	cyan   = "36"
)

// ink colors a text on a terminal.
func (b *board) ink(color, text string) string {
	if b.terminal == nil || os.Getenv("NO_COLOR") != "" {
		return text
	}
	return "\x1b[" + color + "m" + text + "\x1b[0m"
}

// open takes over the terminal: another screen, without cursor and without wrapping.
func (b *board) open(terminal *os.File) {
	b.terminal = terminal
	fmt.Fprint(b.out, "\x1b[?1049h\x1b[?25l\x1b[?7l")
}

// close restores the terminal, and prints all measurements.
func (b *board) close(err error) {
	b.flush()
	if b.terminal != nil {
		fmt.Fprint(b.out, "\x1b[?7h\x1b[?25h\x1b[?1049l")
		fmt.Fprintln(b.out, strings.Join(b.progress(), "\n"))
	}
	if err != nil {
		fmt.Fprintf(b.out, "\n%s\n", strings.Join(b.table(), "\n"))
	}
	fmt.Fprintf(b.out, "\n%-10s %-40s %9s  %s\n", "step", "time until", "measured", "expected")
	for _, m := range b.measured {
		line := fmt.Sprintf("%-10s %-40s %9s  %v", m.step, m.what, report.Short(m.took), m.theory)
		if !m.fits() {
			line = b.ink(yellow, line+"  ← outside the expected range")
		}
		fmt.Fprintln(b.out, line)
	}
	if err == nil {
		fmt.Fprintln(b.out, "\n"+b.ink(green, fmt.Sprintf("All %d steps passed in %s.", len(b.steps), report.Short(time.Since(b.began)))))
	}
}

// String returns "1 s to 2.5 s".
func (s span) String() string {
	if s.low == 0 {
		return "at most " + report.Short(s.high)
	}
	return report.Short(s.low) + " to " + report.Short(s.high)
}

func (m measurement) fits() bool { return m.took >= m.theory.low && m.took <= m.theory.high }

func (b *board) begin(i int) {
	b.step = i
	b.write(time.Now(), "")
	b.write(time.Now(), b.ink(bold, fmt.Sprintf("step %d of %d · %s: %s", i+1, len(b.steps), b.steps[i].name, b.steps[i].title)))
}

func (b *board) finish(seen string) {
	b.flush()
	b.seen = append(b.seen, seen)
	if b.terminal == nil && b.steps[b.step].table {
		fmt.Fprintf(b.out, "\n          %s\n\n", strings.Join(b.table(), "\n          "))
	}
	b.write(time.Now(), b.ink(green, "✓ "+seen))
}

// say prints what the story does.
func (b *board) say(at time.Time, format string, args ...any) {
	b.flush()
	b.write(at, "  "+fmt.Sprintf(format, args...))
}

func (b *board) measure(m measurement) {
	b.flush()
	color := green
	if !m.fits() {
		color = yellow
	}
	b.write(time.Now(), "  "+b.ink(color, fmt.Sprintf("→ %s: %s (expected: %v)", m.what, report.Short(m.took), m.theory)))
	if b.terminal == nil && (len(b.measured) == 0 || b.measured[len(b.measured)-1].theory != m.theory) {
		fmt.Fprintf(b.out, "            %s\n", m.theory.why)
	}
	b.measured = append(b.measured, m)
}

func (b *board) write(at time.Time, text string) {
	line := fmt.Sprintf("%6.2f  %s", at.Sub(b.began).Seconds(), text)
	if text == "" {
		line = ""
	}
	if b.lines = append(b.lines, line); b.terminal == nil {
		fmt.Fprintln(b.out, line)
	}
}

// note keeps what a node says until flush.
func (b *board) note(h happening) {
	text, m := h.text, h.Member
	suspicion := [2]string{h.at.name, m.Name}
	switch {
	case h.Kind == nekton.MajorityGained:
		text = "gained quorum"
	case h.Kind == nekton.MajorityLost:
		text = "lost quorum"
	case m.Name == h.at.name:
	case h.Kind == nekton.Joined:
		text = m.Name + " joined"
	case h.Kind == nekton.Gone:
		text = fmt.Sprintf("%s %v", m.Name, m.State) // failed, left
	case h.Kind == nekton.Updated && m.State == nekton.Suspect && !b.suspects[suspicion]:
		text = m.Name + " is suspect"
	case h.Kind == nekton.Updated && m.State == nekton.Alive && b.suspects[suspicion]:
		text = m.Name + " refuted the suspicion"
	}
	b.suspects[suspicion] = m.State == nekton.Suspect
	if text == "" {
		return
	}
	for i := range b.pending {
		if p := &b.pending[i]; p.text == text {
			p.who = append(p.who, h.at.name)
			return
		}
	}
	b.pending = append(b.pending, remark{time.Now(), []string{h.at.name}, text})
}

// flush prints what note has kept.
func (b *board) flush() {
	for _, p := range b.pending {
		slices.Sort(p.who)
		b.write(p.at, fmt.Sprintf("  %s: %s", strings.Join(p.who, ", "), p.text))
	}
	b.pending = nil
}

// paint draws the screen again.
func (b *board) paint() {
	b.flush()
	if b.terminal == nil {
		return
	}
	_, height, err := term.GetSize(int(b.terminal.Fd()))
	if err != nil {
		return
	}
	screen := []string{fmt.Sprintf("%s  %.1f s · five nodes on loopback; each row is one node's view",
		b.ink(bold, "nekton demo"), time.Since(b.began).Seconds()), ""}
	screen = append(append(screen, b.table()...), "")
	screen = append(append(screen, b.progress()...), "")
	if room := height - len(screen); room > 0 {
		screen = append(screen, b.lines[max(0, len(b.lines)-room):]...)
	}
	screen = screen[:min(len(screen), height)]
	fmt.Fprintf(b.out, "\x1b[?2026h\x1b[H%s\x1b[K\x1b[J\x1b[?2026l", strings.Join(screen, "\x1b[K\r\n"))
}

// progress is a line for each step.
func (b *board) progress() (lines []string) {
	for i, s := range b.steps {
		name := fmt.Sprintf("%-11s", s.name)
		switch {
		case i < len(b.seen):
			lines = append(lines, b.ink(green, "✓ "+name)+b.seen[i])
		case i == b.step && b.awaits != "":
			lines = append(lines, b.ink(yellow, fmt.Sprintf("▶ %s%.1f s  until %s", name, time.Since(b.since).Seconds(), b.awaits)))
		case i == b.step:
			lines = append(lines, b.ink(yellow, "▶ "+name)+s.title)
		default:
			lines = append(lines, b.ink(dim, "· "+name+s.title))
		}
	}
	return lines
}

// table shows what each node says of itself and of all others.
func (b *board) table() []string {
	head := "node zone port   "
	for _, a := range b.actors {
		head += fmt.Sprintf("%-3s", a.name)
	}
	lines := []string{b.ink(dim, head+" quorum      load  runs")}
	for _, a := range b.actors {
		if a.end != "" {
			lines = append(lines, b.ink(dim, fmt.Sprintf("%-4s %-4s %-7s%*s %s", a.name, a.zone, "", 3*len(b.actors), "", a.end)))
			continue
		}
		line := fmt.Sprintf("%-4s %-4s %-7s", a.name, a.zone, a.addr[strings.LastIndex(a.addr, ":")+1:])
		for _, o := range b.actors {
			mark, color := b.mark(a, o)
			line += b.ink(color, mark) + "  "
		}
		alive, missing := a.node.Voters()
		majority, color := "yes", green
		if !a.node.InMajority() {
			majority, color = "NO", red
		}
		self, _ := a.node.Member(a.name)
		load := "–"
		if value, err := nekton.Get[int](self, "load"); err == nil {
			load = fmt.Sprint(value)
		}
		line += " " + b.ink(color, fmt.Sprintf("%-4s%d of %d", majority, len(alive), len(alive)+len(missing)))
		lines = append(lines, line+strings.TrimRight(fmt.Sprintf("  %4s  %s", load, b.work(a)), " "))
	}
	return append(lines, b.ink(cyan, "■")+" self  "+b.ink(green, "●")+" alive  "+b.ink(yellow, "◐")+" suspect  "+
		b.ink(red, "✕")+" failed  "+b.ink(cyan, "←")+" left  "+b.ink(dim, "·")+" unknown")
}

// work lists the jobs that a node runs.
func (b *board) work(a *actor) string {
	jobs := a.jobs()
	var parts []string
	if _, leads := jobs[leaderJob]; leads {
		parts = append(parts, b.ink(bold, leaderJob))
	}
	if own := slices.DeleteFunc(shardJobs(), func(job string) bool { return jobs[job] == 0 }); len(own) > 0 {
		parts = append(parts, "shards "+strings.Join(own, " "))
	}
	return strings.Join(parts, ", ")
}

// mark is how one node sees another.
func (b *board) mark(a, o *actor) (mark, color string) {
	m, ok := a.node.Member(o.name)
	switch {
	case a == o:
		return "■", cyan
	case ok && m.State == nekton.Alive:
		return "●", green
	case ok:
		return "◐", yellow
	}
	for _, m := range a.node.Gone() {
		if m.Name == o.name && m.State == nekton.Left {
			return "←", cyan
		} else if m.Name == o.name {
			return "✕", red
		}
	}
	return "·", dim
}
