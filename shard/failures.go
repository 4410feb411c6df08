package shard

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const (
	// maxAttempt is how long a call may take to fail, as by a timeout. One that has run for longer has done its work, and ends a series.
	maxAttempt = 45 * time.Second
	// seriesGap is the longest time between two errors of a series.
	seriesGap = maxBackoff + maxAttempt
	// minSeries is the number of errors from which a key can be overdue.
	minSeries = 3
)

// A failure is a series of errors of one key on this node.
type failure struct {
	first, last time.Time
	count       int
	ran         time.Duration // how long the latest call took to fail
	text        string        // of its error
}

// isOutlasted reports whether a call that has run for some time will probably not fail like the previous one.
func (f failure) isOutlasted(running time.Duration) bool {
	return f.count < minSeries || running > 2*f.ran+minBackoff
}

func (f failure) wait(self string, now time.Time) *report.Wait {
	age := now.Sub(f.first)
	isOverdue := age >= overdueAfter && f.count >= minSeries
	return &report.Wait{Cause: report.FailingKey, Member: self, Detail: f.text, For: age, Overdue: isOverdue}
}

// A failureLog has the recent failures of a group's keys. It outlasts a Run, which an application may call in a loop. The zero value is
// ready for use.
type failureLog struct {
	mu    sync.Mutex // guards byKey
	byKey map[string]failure
}

func (l *failureLog) add(key, text string, ran time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byKey == nil {
		l.byKey = map[string]failure{}
	}
	now := time.Now()
	old, continues := l.byKey[key]
	if !continues || ran > maxAttempt {
		old = failure{first: now}
	}
	l.byKey[key] = failure{first: old.first, last: now, count: old.count + 1, ran: ran, text: text}
}

// recent forgets the series that have ended, and returns a copy of the others.
func (l *failureLog) recent(now time.Time) map[string]failure {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.byKey, func(_ string, f failure) bool { return now.Sub(f.last) > seriesGap })
	return maps.Clone(l.byKey)
}

// A failedRun is a Run that a key's error has ended.
type failedRun struct {
	list *keyList
	text string // names the key and the error
}

// noteFailure records the error of a call for the monitor.
func (r *runner) noteFailure(key string, c *call, err error) {
	text := logs.Cut(fmt.Sprint(err), maxShown)
	r.failures.add(key, text, time.Since(c.began))
	if !r.serves {
		text = fmt.Sprintf("an error of key %s: %s", logs.Cut(key, maxShown), text)
		r.failedRun.CompareAndSwap(nil, &failedRun{list: r.wantedKeys.Load(), text: text})
	}
}
