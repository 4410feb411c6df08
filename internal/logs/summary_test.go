package logs

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A recorder keeps each record as a line, with the time since it was made.
type recorder struct {
	slog.Handler
	began time.Time
	mu    sync.Mutex // guards lines
	lines []string
}

func (*recorder) Enabled(context.Context, slog.Level) bool { return true }

func (r *recorder) Handle(_ context.Context, record slog.Record) error {
	line := fmt.Sprint(time.Since(r.began), " ", record.Message)
	record.Attrs(func(a slog.Attr) bool {
		if a.Key == "last" {
			a.Value = slog.GroupValue(a.Value.Group()[1:]...) // without its time
		}
		line += " " + a.String()
		return true
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, line)
	return nil
}

func TestSummarizer(t *testing.T) {
	const summary = " nekton: more changes, summarized change=joined "
	firstFive := []string{"0s joined n=0", "0s joined n=1", "0s joined n=2", "0s joined n=3", "0s joined n=4"}
	join := func(s *Summarizer, from, to int) {
		for i := from; i < to; i++ {
			s.Info("joined", fmt.Sprint(i), "n", i)
		}
	}
	for name, test := range map[string]struct {
		play func(*Summarizer)
		want []string // after the first five
	}{
		"a thousand changes are six lines": {
			func(s *Summarizer) { join(s, 0, 1000); time.Sleep(time.Minute) },
			[]string{"10s" + summary + "count=995 names=[5 6 7 8 9 10 11 12 13 14] last=[n=999]"},
		},
		"another kind of change is not held back": {
			func(s *Summarizer) { join(s, 0, 6); s.Info("failed", "x"); time.Sleep(time.Minute) },
			[]string{"0s failed", "10s" + summary + "count=1 names=[5] last=[n=5]"},
		},
		"a lasting flood is one line per interval, and single lines return after it": {
			func(s *Summarizer) {
				join(s, 0, 6)
				time.Sleep(11 * time.Second)
				join(s, 6, 8)
				time.Sleep(10 * time.Second)
				join(s, 8, 9)
			},
			[]string{"10s" + summary + "count=1 names=[5] last=[n=5]", "20s" + summary + "count=2 names=[6 7] last=[n=7]", "21s joined n=8"},
		},
		"five changes per interval are never summarized": {
			func(s *Summarizer) { join(s, 0, 5); time.Sleep(11 * time.Second); join(s, 5, 6) },
			[]string{"11s joined n=5"},
		},
		"Close writes what is pending, and later changes are logged at once": {
			func(s *Summarizer) { join(s, 0, 7); s.Close(); join(s, 7, 8); time.Sleep(time.Minute) },
			[]string{"0s" + summary + "count=2 names=[5 6] last=[n=6]", "0s joined n=7"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{began: time.Now()}
				s := NewSummarizer(slog.New(r))
				test.play(s)
				s.Close()
				if want := slices.Concat(firstFive, test.want); !slices.Equal(r.lines, want) {
					t.Errorf("got  %q\nwant %q", r.lines, want)
				}
			})
		})
	}
}
