package sim

import (
	"slices"
	"time"
)

// An election is what the operator knows of the voters.
type election struct {
	config  []string // that nodes start with
	goal    []string // of the latest change
	open    bool     // that change is not done, so some may have other voters than config
	relapse bool     // a node has started with older voters than others have

	since time.Duration // when the voters were last set, or began to change
}

func (c *Cluster) tellVoters() {
	c.voters.goal, c.voters.open, c.voters.since = c.voters.config, false, c.Now()
	for _, p := range c.processes {
		p.counts = true
		p.do(func(now time.Duration) { p.node.SetVoters(now, c.voters.config) })
	}
}

// patienceOfOperators is how long an operator waits for a change of the voters.
const patienceOfOperators = time.Minute

// changeVoters lets a node change the voters of all. When that is done, nodes start with the new ones.
func (c *Cluster) changeVoters(p *process, names []string) {
	n, ok := p.node.(*real) // a program may have nodes of its own, which cannot
	if !ok {
		return
	}
	p.do(func(now time.Duration) {
		c.voters.goal, c.voters.open, c.voters.since = names, true, now
		change, end := n.ChangeVoters(now, names), c.Later(patienceOfOperators)
		var look func()
		look = func() {
			switch {
			case change.Done && change.Err == nil && slices.Equal(c.voters.goal, names):
				c.voters.config, c.voters.open = names, false
			case change.Done || !p.runs():
			case c.Now() >= end:
				p.do(func(time.Duration) { n.Voting.StopChange(change) })
			default:
				c.After(100*time.Millisecond, look)
			}
		}
		look()
	})
}

func (c *Cluster) doChange(a *Action) error {
	by := c.choose(a.Who, nil)
	if a.Who == nil {
		by = c.names
	}
	for _, name := range by {
		if p := c.latest(name); p != nil && p.up() {
			c.changeVoters(p, slices.Clone(c.choose(a.Whom, nil)))
			return nil
		}
	}
	return nil // as if the operator found no node
}

// voters are those of a process, sorted.
func (p *process) voters() []string {
	if n, ok := p.node.(*real); ok && !p.cluster.settings.Domains {
		return n.Voting.List()
	}
	return p.cluster.voters.config
}

func (c *Cluster) lacksVoters(a *Action) string {
	want := slices.Sorted(slices.Values(c.choose(a.Whom, nil)))
	return c.witnesses(&Action{Who: a.Who}, func(p *process) string {
		if !slices.Equal(p.voters(), want) {
			return "has voters " + short(p.voters())
		}
		return ""
	})
}

// runsWith reports whether a voter runs, and has the same list as a process.
func (p *process) runsWith(name string) bool {
	q := p.cluster.latest(name)
	return q != nil && q.runs() && slices.Equal(q.voters(), p.voters())
}

// hasRival reports whether another voter list, at least as long as that of a process, has a quorum. That costs the process its own.
func (p *process) hasRival() bool {
	return slices.ContainsFunc(p.cluster.up(), func(q *process) bool {
		if slices.Equal(q.voters(), p.voters()) || len(q.voters()) < len(p.voters()) {
			return false
		}
		alive, all := q.majority()
		return 2*alive > all
	})
}

// lists checks that no two lists of voters have a majority at once, whoever believes what.
func (l *laws) lists() {
	var first *process // has a list with a majority
	for _, name := range l.c.names {
		p := l.c.latest(name)
		if p == nil || !p.runs() || first != nil && slices.Equal(p.voters(), first.voters()) {
			continue
		}
		votes := 0
		for _, of := range p.voters() {
			if l.twinned(of) {
				return // it may vote on both sides
			}
			if p.runsWith(of) {
				votes++
			}
		}
		if 2*votes <= len(p.voters()) {
			continue
		}
		if first != nil && !l.c.voters.relapse {
			l.holds(false, "one list", "%s has voters %v, and %s %v; both lists have a majority", first.name, first.voters(), p.name, p.voters())
		}
		first = p
	}
}

// relapses reports whether a process begins with voters that differ in more than one name from those that others have.
func (c *Cluster) relapses() bool {
	return slices.ContainsFunc(c.up(), func(p *process) bool {
		differ := 0
		for _, name := range p.voters() {
			if !slices.Contains(c.voters.config, name) {
				differ++
			}
		}
		return 2*differ+len(c.voters.config)-len(p.voters()) > 1
	})
}
