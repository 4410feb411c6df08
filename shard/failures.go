package shard

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
)

const (
	minBackoff = time.Second
	maxBackoff = 30 * time.Second // a call that has run this long resets the backoff

	// newTokenEvery is the shortest time after a roster at which another is issued only to give failing keys a higher fencing token. The
	// rate is limited because every member has to acknowledge each roster.
	newTokenEvery = maxBackoff

	// errorsPerMinute limits the errors that are logged. Keys are hashed onto that many slots, so that a key that always fails does not hide
	// the errors of all others.
	errorsPerMinute = 8
	maxLoggedError  = 1000 // bytes

	// maxAttempt is how long a call may take to fail, for example by a timeout. A call that has run for longer has done its work, and ends a
	// series of errors.
	maxAttempt = 45 * time.Second
	// seriesGap is the longest time between two errors of a series.
	seriesGap = maxBackoff + maxAttempt
	// minSeries is the number of errors in a series from which a key counts as failing, and can be reported as overdue.
	minSeries = 3
)

// A failure is a series of errors of one key on this node.
type failure struct {
	first, last time.Time
	count       int
	ran         time.Duration // how long the latest call took to fail
	text        string        // the text of the latest error

	backoff time.Duration
	retry   time.Time // when the key may start again
}

// next returns the series after one more call that has run for some time, and failed.
func (f failure) next(now time.Time, ran time.Duration, text string) failure {
	if f.count == 0 || ran > maxAttempt {
		f = failure{first: now}
	}
	backoff := min(2*f.backoff, maxBackoff)
	if backoff == 0 || ran >= maxBackoff {
		backoff = minBackoff
	}
	wait := backoff/2 + rand.N(backoff/2) // keys that failed together do not all return together
	return failure{first: f.first, last: now, count: f.count + 1, ran: ran, text: text, backoff: backoff, retry: now.Add(wait)}
}

// isOutlasted reports whether a key counts as recovered while its current call has been running for the given time. It does if the series
// is shorter than minSeries, or if the call would have failed by now had it failed like the previous one.
func (f failure) isOutlasted(running time.Duration) bool {
	return f.count < minSeries || running > f.recursWithin()
}

// recursWithin is how long the next call runs at most if it fails like the previous one.
func (f failure) recursWithin() time.Duration { return 2*f.ran + minBackoff }

// wait describes the series for the monitor's report, as the reason why the key is not running. It does not block.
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
	l.byKey[key] = l.byKey[key].next(time.Now(), ran, text)
}

func (l *failureLog) isBackingOff(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.byKey[key].retry)
}

// endBackoff lets a key that is new to a session start at once. The key's series of errors continues, or an application that calls Run in a
// loop would hide it.
func (l *failureLog) endBackoff(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f, ok := l.byKey[key]; ok {
		f.backoff = 0
		f.retry = time.Time{}
		l.byKey[key] = f
	}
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

// noteFailure records the error of a call for its retry and for the monitor.
func (r *runner) noteFailure(key string, c *call, err error) {
	text := logs.Cut(fmt.Sprint(err), maxShown)
	r.failures.add(key, text, time.Since(c.began))
	if !r.serves {
		text = fmt.Sprintf("an error of key %s: %s", logs.Cut(key, maxShown), text)
		r.failedRun.CompareAndSwap(nil, &failedRun{list: r.wantedKeys.Load(), text: text})
	}
}

// hasFailedToken reports whether a call has failed with the roster's number as its token. Storage may have rejected that, and only another
// roster gives the key a higher one.
func (v *view) hasFailedToken() bool {
	for _, p := range v.peers {
		if p.Serves && p.FailedToken == v.Number {
			return true
		}
	}
	return false
}

// reportFailure counts and logs the error of a call of Serve.
func (g *Group) reportFailure(key string, err error) {
	g.mu.Lock()
	g.stats.Failures++
	g.mu.Unlock()
	if g.pace.Due(fmt.Sprint("key ", member.Hash(key)%errorsPerMinute)) {
		text := logs.Cut(fmt.Sprint(err), maxLoggedError)
		g.log.Warn("nekton: shard key failed, and will be retried", "key", logs.Cut(key, maxShown), "error", text)
	}
}
