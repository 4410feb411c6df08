package logs

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// maxWaiting is how many lines wait for a log that blocks.
const maxWaiting = 256

// A Queue writes lines in a goroutine of its own. Its zero value is ready for use.
type Queue struct {
	mu      sync.Mutex // guards what follows
	waiting []line
	written chan struct{} // closed when no line waits any more; nil: none does
}

// A line waits for its log, or stands for lines that were lost.
type line struct {
	ctx    context.Context // for its values only: it has no deadline and is never canceled
	to     slog.Handler
	record slog.Record
	lost   int
}

// Before returns a Logger that passes lines on to another one by way of the queue. The values in a line are read when it is
// written, so they must not change after the call: see [Snapshots].
func (q *Queue) Before(to *slog.Logger) *slog.Logger { return slog.New(handler{q, to.Handler()}) }

// A handler puts lines into a queue.
type handler struct {
	queue *Queue
	to    slog.Handler
}

// Enabled asks the program for debug lines only, since there are many of them. It is asked about others when they are written.
func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.to.Enabled(ctx, level)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	h.queue.add(line{ctx: context.WithoutCancel(ctx), to: h.to, record: r.Clone()})
	return nil
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.queue, h.to.WithAttrs(attrs)}
}
func (h handler) WithGroup(name string) slog.Handler { return handler{h.queue, h.to.WithGroup(name)} }

func (q *Queue) add(l line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.waiting); n >= maxWaiting {
		if q.waiting[n-1].lost == 0 {
			q.waiting = append(q.waiting, line{ctx: context.Background(), to: l.to})
		}
		q.waiting[len(q.waiting)-1].lost++
		return
	}
	q.waiting = append(q.waiting, l)
	if q.written == nil {
		q.written = make(chan struct{})
		go q.write()
	}
}

// write writes lines until none waits.
func (q *Queue) write() {
	for l, ok := q.next(); ok; l, ok = q.next() {
		if l.lost > 0 {
			l.record = slog.NewRecord(time.Now(), slog.LevelWarn, "nekton: dropped log records while the logger was blocked", 0)
			l.record.Add("lines", l.lost)
		}
		if l.to.Enabled(l.ctx, l.record.Level) {
			_ = l.to.Handle(l.ctx, l.record) // an error of the log cannot be logged
		}
	}
}

// next takes the first line. If there is none, the goroutine that writes has to end.
func (q *Queue) next() (l line, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		close(q.written)
		q.waiting, q.written = nil, nil
		return line{}, false
	}
	l, q.waiting = q.waiting[0], q.waiting[1:]
	return l, true
}

// Flush waits until all lines are written, but not longer than limit.
func (q *Queue) Flush(limit time.Duration) {
	q.mu.Lock()
	written := q.written
	q.mu.Unlock()
	if written == nil {
		return
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-written:
	case <-timer.C:
	}
}
