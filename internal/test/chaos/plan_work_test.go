package chaos

import "time"

// workActivities are what the applications and their operator do.
func (p *planner) workActivities() []activity {
	return []activity{
		{values, 10 * time.Second, p.set},
		{steadyValues, 2 * time.Minute, p.setSteadily},
		{broadcasts, 20 * time.Second, p.broadcast},
		{steadyBroadcasts, 3 * time.Minute, p.broadcastSteadily},
		{bursts, 10 * time.Minute, p.burst},
		{requests, 40 * time.Second, p.ask},
		{polling, time.Minute, p.poll},
		{overloads, 3 * time.Minute, p.overload},
		{holds, 30 * time.Second, p.hold},
		{campaigns, time.Minute, p.campaign},
		{sharding, time.Minute, p.reshard},
		{voterChanges, time.Minute, p.changeVoters},
		{keyRotation, time.Minute, p.rotateKey},
		{forgets, 30 * time.Second, p.forgetFailed},
		{doctor, time.Minute, p.doctor},
		{stalls, time.Minute, p.stall},
		{shortDeadlines, 40 * time.Second, p.query},
		{steadyEdits, 4 * time.Minute, p.editSteadily},
	}
}

func (p *planner) set(at time.Duration) time.Duration {
	size := pick(p, 0, 0, 0, 500, 20_000)
	p.on(at, p.machine(), func(app *process) { app.set(size) })
	return 0
}

func (p *planner) send(at time.Duration, m *machine, s series) time.Duration {
	lasts := time.Duration(s.count) * s.pause
	p.on(at, m, func(app *process) { app.broadcastAll(s) })
	p.at(at+lasts, func() {}) // the recovery begins after the last step
	return lasts
}

func (p *planner) broadcast(at time.Duration) time.Duration {
	p.send(at, p.machine(), series{
		topic: pick(p, newsTopic, newsTopic, workTopic), count: 1 + p.rand.IntN(20), size: pick(p, 0, 0, 1000),
		pause: pick(p, 0, 10*time.Millisecond, 300*time.Millisecond),
	})
	return 0
}

// broadcastSteadily plans up to 300 broadcasts a second, for up to a minute, and less in large clusters to save CPU time. Another
// member may restart meanwhile, and is then a newcomer, or a relay without the earlier messages.
func (p *planner) broadcastSteadily(at time.Duration) time.Duration {
	rate := pick(p, 5, 20, 50, 100, 300)
	s := series{topic: pick(p, newsTopic, newsTopic, workTopic), size: pick(p, 0, 0, 500), pause: time.Second / time.Duration(rate)}
	s.count = min(int(p.between(10*time.Second, time.Minute)/s.pause), 15_000/len(p.machines))
	pair := p.shuffled()
	lasts := p.send(at, pair[0], s)
	restart, down, how, next := at+p.between(lasts/2, lasts), p.mostlyShort(2*time.Second), pick(p, crash, shutdown), p.startup(at)
	if p.has(newcomers) {
		p.at(restart, func() { p.stop(how, 0, pair[1]) })
		p.at(restart+down, func() { p.world.start(pair[1], next) })
	}
	return lasts
}

// burst plans thousands of broadcasts at once, which still fit the sender's queue.
func (p *planner) burst(at time.Duration) time.Duration {
	p.send(at, p.machine(), series{topic: pick(p, newsTopic, workTopic), count: 500 + p.rand.IntN(2000)})
	return 10 * time.Second
}

// ask plans a burst from some nodes to one, and single requests between other pairs, which the burst must not delay.
func (p *planner) ask(at time.Duration) time.Duration {
	to, topic, count := p.machine(), pick(p, fastTopic, slowTopic), pick(p, 1, 1, 3, 3, 10, 10, 10, 30, 30, 30, 100, 200, 900)
	for _, from := range p.some(2) {
		limit, other := p.deadline(), p.machine()
		p.on(at, from, func(app *process) { app.askAtOnce(to, topic, count, limit) })
		p.on(at+p.mostlyShort(5*time.Second), from, func(app *process) { app.askAtOnce(other, fastTopic, 1, patient) })
	}
	return 0
}

// poll plans a burst, which leaves idle connections, and then one request after the other.
func (p *planner) poll(at time.Duration) time.Duration {
	pair, count, lasts := p.shuffled(), pick(p, 1, 8, 20), p.between(10*time.Second, 40*time.Second)
	limit := pick(p, 2*time.Second, patient)
	p.on(at, pair[0], func(app *process) { app.askAtOnce(pair[1], fastTopic, count, patient) })
	p.on(at+time.Second, pair[0], func(app *process) { app.poll(pair[1], lasts, limit) })
	return lasts
}

func (p *planner) hold(at time.Duration) time.Duration {
	name, keep, wait := pick(p, "leader", "leader", "backup"), p.mostlyShort(2*time.Minute), p.deadline()
	p.on(at, p.machine(), func(app *process) { app.campaign(name, wait, keep, false) })
	return 0
}

func (p *planner) campaign(at time.Duration) time.Duration {
	lasts, keep := p.between(20*time.Second, 3*time.Minute), pick(p, time.Hour, time.Hour, 5*time.Second, 100*time.Millisecond)
	for _, m := range p.some(pick(p, 3, 3, len(p.machines))) {
		p.on(at+p.mostlyShort(20*time.Second), m, func(app *process) { app.campaign("leader", lasts, keep, true) })
	}
	return lasts / 2
}

func (p *planner) changeVoters(at time.Duration) time.Duration {
	list, limit := pick(p, p.voterList(), pick(p, p.lists...)), p.deadline()
	p.on(at, p.machine(), func(app *process) { app.spawn(func() { app.changeVoters(list, limit) }) })
	return 0
}

// rotateKey follows the documented three steps, each of which reaches the nodes at different times.
func (p *planner) rotateKey(at time.Duration) time.Duration {
	const perStep = 3 * time.Second
	for i := range 3 {
		for _, m := range p.machines {
			p.at(at+time.Duration(i)*perStep+p.between(0, perStep/2), func() { p.advanceKeys(m) })
		}
	}
	return 3 * perStep
}

func (p *planner) doctor(at time.Duration) time.Duration {
	p.on(at, p.machine(), func(app *process) { app.spawn(app.diagnose) })
	return 0
}

func (p *planner) stall(at time.Duration) time.Duration {
	lasts := p.between(0, longestStall)
	for _, m := range p.some(2) {
		p.on(at, m, func(app *process) { app.stall(lasts) })
	}
	return 2 * lasts // so that the handlers keep up on average
}

func (p *planner) query(at time.Duration) time.Duration {
	pair, limit := p.shuffled(), p.mostlyShort(2*time.Second)
	p.on(at, pair[0], func(app *process) { app.query(pair[1], limit) })
	return 0
}
