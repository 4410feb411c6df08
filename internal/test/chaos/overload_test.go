package chaos

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
)

// The workload and the invariants of an overloaded handler. Those of leases and shards make no exception for it.

const (
	loadTopic    = "load"
	loadHandler  = 200 * time.Millisecond
	loadRecovery = 2 * time.Second
)

func handleLoad(nekton.Message) ([]byte, error) { time.Sleep(loadHandler); return nil, nil }

func (p *planner) overload(at time.Duration) time.Duration {
	pair := p.shuffled()
	lasts := p.between(5*time.Second, 15*time.Second)
	p.on(at, pair[0], func(app *process) { app.spawn(func() { app.overload(pair[1], lasts) }) })
	return lasts + 2*loadRecovery + longestAsk
}

// overload sends three times what a handler can serve, and then half.
func (p *process) overload(to *machine, lasts time.Duration) {
	p.note("overloads %s for %v", to, lasts.Round(time.Millisecond))
	began := p.w.now()
	var calls sync.WaitGroup
	during := p.offer(&calls, to, loadHandler/3, lasts)
	p.offer(&calls, to, 2*loadHandler, loadRecovery)
	after := p.offer(&calls, to, 2*loadHandler, loadRecovery)
	calls.Wait()
	p.locked(func() {
		if p.ctx.Err() != nil || !p.w.carriedDeadlines(p, to, began) {
			return
		}
		capacity := int64(lasts / loadHandler)
		answered := during.answered.Load()
		p.w.check(overloadIsUseful, answered >= capacity*7/10, "%s gets %d responses from %s, which can serve %d", p, answered, to, capacity)
		failed := after.failed.Load()
		p.w.check(overloadEnds, failed == 0, "%d requests of %s fail after the overload of %s has ended", failed, p, to)
	})
}

// carriedDeadlines reports whether both processes know deadlines, and their connections have worked since the given time.
func (w *world) carriedDeadlines(from *process, to *machine, since time.Duration) bool {
	if to.process == nil || to.process.isOld() || from.isOld() {
		return false
	}
	mayBeMute := w.path(from.machine, to).lastSilenced > since-idleTime-longestAsk
	return !mayBeMute && w.reachedSince(from, to.process) <= since-longestAsk
}

type loadResults struct{ answered, failed atomic.Int64 }

// offer sends requests at a fixed interval. The results are complete when calls is done.
func (p *process) offer(calls *sync.WaitGroup, to *machine, interval, lasts time.Duration) *loadResults {
	results := new(loadResults)
	for range lasts / interval {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(p.ctx, time.Second+3*p.w.roundTrip) // a new connection takes three
			defer cancel()
			_, err := p.Ask(ctx, to.name, loadTopic, nil)
			if err == nil {
				results.answered.Add(1)
			} else {
				results.failed.Add(1)
			}
		})
		if !sleep(p.ctx, interval) {
			break
		}
	}
	return results
}
