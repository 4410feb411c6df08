package engine

import (
	"runtime"
	"time"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
	"github.com/nekton-go/nekton/internal/node"
)

// delays records how long the process has waited to run. A wait of more than pathlimits.MaxDelay is a stall. The waits are measured when
// the node wakes for another reason, and affect only the diagnosis. The engine's lock guards the fields.
type delays struct {
	due time.Duration // when the node wanted its next input, as of the latest one; 0 before the first

	minute int64            // the minute of the engine's clock that worst[0] covers
	worst  [2]time.Duration // in that minute, and in the one before

	stalled time.Duration // when the latest stall ended, or 0
	isNew   bool          // warnOfStall has not seen that stall yet
}

// noteInput records how late an input has come, and when the next one is due.
func (d *delays) noteInput(now, next time.Duration) {
	if d.due > 0 && now > d.due {
		d.note(now, now-d.due)
	}
	d.due = max(now, next)
}

func (d *delays) note(now, delay time.Duration) {
	d.rotate(now)
	d.worst[0] = max(d.worst[0], delay)
	if delay > pathlimits.MaxDelay {
		d.stalled = now
		d.isNew = true
	}
}

func (d *delays) rotate(now time.Duration) {
	minute := int64(now / time.Minute)
	switch {
	case minute == d.minute+1:
		d.worst = [2]time.Duration{0, d.worst[0]}
	case minute > d.minute:
		d.worst = [2]time.Duration{}
	}
	d.minute = minute
}

// isStalling reports whether a stall may have caused the symptoms that the node still remembers. It must then blame no peer or network.
func (d *delays) isStalling(now time.Duration) bool {
	return d.stalled > 0 && now-d.stalled < forgetSymptomAfter
}

// WorstDelay returns the longest time that the process has waited to run in the last one to two minutes. If that was a stall, it also
// returns when the latest stall ended. It is called with the lock held.
func (e *Engine) WorstDelay(now time.Duration) (worst time.Duration, stalled time.Time) {
	e.delays.rotate(now)
	worst = max(e.delays.worst[0], e.delays.worst[1])
	if worst > pathlimits.MaxDelay {
		stalled = e.began.Add(e.delays.stalled)
	}
	return worst, stalled
}

// TakeTurn waits behind the goroutines that are ready to run, and records how long that took. Late timers alone miss a long run queue,
// because the goroutine of a timer runs ahead of it, whereas one that reads a socket waits its turn.
func (e *Engine) TakeTurn() {
	began := time.Now()
	runtime.Gosched()
	delay := time.Since(began)
	e.Read(func(now time.Duration, _ *node.Node) { e.delays.note(now, delay) })
}

func (e *Engine) isStalling() (is bool) {
	e.Read(func(now time.Duration, _ *node.Node) { is = e.delays.isStalling(now) })
	return is
}

// warnOfStall logs a stall that has happened since its last call. It is called with the lock held.
func (e *Engine) warnOfStall(now time.Duration, _ *node.Node) {
	if e.delays.isNew && e.pace.Due("own stall") {
		worst, _ := e.WorstDelay(now)
		e.cfg.Logger.Warn("nekton: this process has stalled; check its CPU limit and load, and for GC or VM pauses",
			"delay", worst.Round(time.Millisecond))
	}
	e.delays.isNew = false
}
