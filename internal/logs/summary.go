package logs

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	summaryInterval = 10 * time.Second
	maxSingleLines  = 5  // of one message per interval
	maxSummaryNames = 10 // in a summary
)

// A Summarizer logs changes at level Info, and summarizes them when many come at once. Each message has its own intervals of ten
// seconds. The first five changes of an interval are logged at once. The others are counted, and logged as one summary when it ends.
// After an interval with more than five changes, all of the next one's are summarized.
//
// Its methods may be called concurrently and with locks held, so its logger must be one of a [Queue].
type Summarizer struct {
	logger *slog.Logger

	mu        sync.Mutex           // guards what follows
	intervals map[string]*interval // by message; nil after Close
}

// An interval has the changes of one message since its timer was set.
type interval struct {
	timer   *time.Timer
	changes int // logged or not
	singles int // how many more get a line of their own
	omitted int
	names   []string // of the first omitted changes
	latest  time.Time
	attrs   []any // of the latest omitted change
}

// NewSummarizer returns a Summarizer that writes to logger. The caller must close it.
func NewSummarizer(logger *slog.Logger) *Summarizer {
	return &Summarizer{logger: logger, intervals: map[string]*interval{}}
}

// Info logs or counts a change. The message is a constant, and name says what has changed, for the summary. It keeps attrs.
func (s *Summarizer) Info(message, name string, attrs ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.intervals[message]
	if v == nil {
		v = s.begin(message, maxSingleLines)
	}
	v.changes++
	if v.singles > 0 {
		v.singles--
		s.logger.Info(message, attrs...)
		return
	}
	v.omitted++
	v.latest, v.attrs = time.Now(), attrs
	if len(v.names) < maxSummaryNames && !slices.Contains(v.names, name) {
		v.names = append(v.names, name)
	}
}

// begin starts an interval. After Close, each change is an interval of its own.
func (s *Summarizer) begin(message string, singles int) *interval {
	v := &interval{singles: singles}
	if s.intervals != nil {
		s.intervals[message] = v
		v.timer = time.AfterFunc(summaryInterval, func() { s.expire(message) })
	}
	return v
}

func (s *Summarizer) expire(message string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.intervals[message]
	if v == nil { // closed
		return
	}
	s.summarize(message, v)
	delete(s.intervals, message)
	if v.changes > maxSingleLines {
		s.begin(message, 0)
	}
}

func (s *Summarizer) summarize(message string, v *interval) {
	if v.omitted > 0 {
		s.logger.Info("nekton: more changes, summarized", "change", strings.TrimPrefix(message, "nekton: "), "count", v.omitted,
			"names", v.names, slog.Group("last", append([]any{"at", v.latest}, v.attrs...)...))
	}
}

// Close logs the pending summaries. Later changes are logged one by one.
func (s *Summarizer) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, message := range slices.Sorted(maps.Keys(s.intervals)) {
		s.intervals[message].timer.Stop()
		s.summarize(message, s.intervals[message])
	}
	s.intervals = nil
}
