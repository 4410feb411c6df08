package chaos

import "time"

// setSteadily plans enough changes that five or more members switch to batches, and back afterwards. The lowest rate is close to the
// threshold. The changes of the feature values fall among these, and some of those are too large for a batch.
func (p *planner) setSteadily(at time.Duration) time.Duration {
	writers := p.shuffled()[:max(2, len(p.machines)-p.rand.IntN(3))]
	rate, size, lasts := pick(p, 40, 70, 70, 150), pick(p, 0, 0, 300), p.between(2*time.Second, 12*time.Second)
	return p.share(at, writers, rate, size, lasts)
}

// share spreads rate changes a second over the writers, and returns lasts.
func (p *planner) share(at time.Duration, writers []*machine, rate, size int, lasts time.Duration) time.Duration {
	for _, m := range writers {
		p.on(at, m, func(app *process) { app.note("shares %d changes of %d bytes a second, for %v", rate, size, lasts) })
	}
	for offset := time.Duration(0); offset < lasts; offset += time.Second / time.Duration(rate) {
		p.on(at+offset, pick(p, writers...), func(app *process) { app.setQuietly(size) })
	}
	return lasts
}
