package chaos

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// A history records what the operator, the applications and the nodes did in one run, and which invariants were violated.
type history struct {
	began time.Time

	mu         sync.Mutex // guards what follows; taken last
	lines      []string
	diagnoses  map[string]time.Duration // warnings and findings, and when each first appeared
	checked    map[invariant]int
	violations []violation // the first of each invariant
}

type violation struct {
	Invariant invariant
	What      string
	Lines     int // of the history, up to the violation
}

func (h *history) now() time.Duration { return time.Since(h.began) }

func (h *history) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.noteLocked(fmt.Sprintf(format, args...))
}

func (h *history) noteLocked(line string) {
	h.lines = append(h.lines, fmt.Sprintf("%9.3f  %s", h.now().Seconds(), line))
}

func (h *history) noteDiagnosis(text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, seen := h.diagnoses[text]; !seen {
		h.diagnoses[text] = h.now()
	}
}

// check records that the case of an invariant has occurred, and a violation if the invariant does not hold.
func (h *history) check(name invariant, holds bool, format string, args ...any) {
	h.count(name)
	h.verify(name, holds, format, args...)
}

// count records that the case of an invariant has occurred: something happened that a wrong library would get wrong.
func (h *history) count(name invariant) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checked[name]++
}

// verify records a violation if an invariant does not hold. It does not count as a check.
func (h *history) verify(name invariant, holds bool, format string, args ...any) {
	if holds {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !isViolated(h.violations, name) {
		what := fmt.Sprintf(format, args...)
		h.noteLocked(fmt.Sprintf("VIOLATION of %s: %s", name, what))
		h.violations = append(h.violations, violation{name, what, len(h.lines)})
	}
}

func isViolated(violations []violation, name invariant) bool {
	return slices.ContainsFunc(violations, func(v violation) bool { return v.Invariant == name })
}

func (h *history) outcome(s selection) outcome {
	h.mu.Lock()
	defer h.mu.Unlock()
	return outcome{selection: s, Lines: h.lines, Checked: h.checked, Violations: h.violations}
}

// A nodeLog writes the log of a node into the history.
type nodeLog struct{ *process }

func (l nodeLog) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && !l.muted.Load()
}

func (l nodeLog) WithAttrs([]slog.Attr) slog.Handler { return l }
func (l nodeLog) WithGroup(string) slog.Handler      { return l }

func (l nodeLog) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	r.Attrs(func(a slog.Attr) bool { line += " " + a.String(); return true })
	l.note("logs: %s", line)
	if r.Level >= slog.LevelWarn {
		l.w.noteDiagnosis(line)
	}
	return nil
}
