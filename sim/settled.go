package sim

import (
	"fmt"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim/member"
)

// doSettle starts nodes that already list each other, without the traffic of a mass start.
func (c *Cluster) doSettle(a *Action) error {
	names := c.resolve(a.Who, nil)
	switch {
	case len(c.processes) > 0 || len(c.declared) > 0: // a start that has failed counts too
		return fmt.Errorf("%v: must come before any other start", a)
	case len(names) == 0 || len(names) > node.MaxMembers:
		return fmt.Errorf("%v: want 1 to %d nodes", a, node.MaxMembers)
	case c.settings.Memberlist || c.settings.Values > 0 || len(c.voters.config) > 0:
		return fmt.Errorf("%v: does not work with the settings Memberlist and Values, or after the command voters", a)
	}

	var nodes []*node.Node
	for _, name := range names {
		if c.declared[name] {
			continue // it is named twice
		}
		c.declared[name] = true
		p, err := c.newProcess(name, nil)
		if err != nil {
			return err
		}
		nodes = append(nodes, p.node.(*nodeAdapter).Node)
	}

	node.Settle(c.Now(), nodes)
	for _, p := range c.processes {
		p.deliver(func(now time.Duration) { p.node.Join(now, c.seeds(p)) })
	}
	return nil
}

// compareByFingerprintAbove is the size of a cluster from which checkAgreement reads only one list, because n² entries take seconds.
const compareByFingerprintAbove = 1000

// hasListOf reports whether a process has the same fingerprint as another, and no suspect. That covers all but the members' addresses.
func (p *process) hasListOf(other *process) bool {
	view := p.view()
	return view.Fingerprint() == other.view().Fingerprint() && view.Suspects() == 0
}

func (p *process) view() member.View { return p.node.(*nodeAdapter).Core().View() }
