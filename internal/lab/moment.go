package lab

import (
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A Moment is one recorded event of a run. Its Kind determines which other fields are set:
//
//	packet, stream  From sends a UDP packet or a TCP frame to To
//	belief          By now sees member Of in State instead of Was; From is the node that reported it as suspect or dead, if any
//	timer           By's timer for the suspect Of now Ends then, with Count confirmations; that of From, if any, Took this much off it
//	value           By has version Count of the metadata Key of member Of
//	event           any other event at By
//	node            the state of process By has changed
//	line            the command with index Count starts; an index past the last command ends the scenario
//	wrong           the command with index Count has failed with the error What
//	more            Count messages were omitted
type Moment struct {
	At   time.Duration `json:"at"` // virtual time, in nanoseconds
	Kind string        `json:"kind"`

	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	By    string `json:"by,omitempty"`
	Of    string `json:"of,omitempty"`
	State string `json:"state,omitempty"`
	Was   string `json:"was,omitempty"`
	Key   string `json:"key,omitempty"`
	What  string `json:"what,omitempty"` // a description, as in a simulator trace

	Took time.Duration `json:"took,omitempty"`
	Ends time.Duration `json:"ends,omitempty"` // zero if the timer has stopped
	Fate string        `json:"fate,omitempty"` // lost, refused, or empty if the message is delivered

	New    bool   `json:"new,omitempty"` // the process has just started, so its member list is empty
	Runs   bool   `json:"runs,omitempty"`
	Quorum string `json:"quorum,omitempty"`

	Count int `json:"count,omitempty"`
}

// A large cluster sends thousands of packets within milliseconds of starting, which is too many to display. Only the first perSlice
// messages of each time slice are recorded.
const (
	slice    = 10 * time.Millisecond // also the polling interval of expect commands
	perSlice = 300
)

// watch registers the observers that record the cluster's messages and events.
func (p *Player) watch() {
	p.cluster.Passages(func(s sim.Passage) {
		if p.sent++; p.sent > perSlice {
			return
		}
		m := Moment{Kind: "packet", From: s.From, To: s.To, What: s.What, Took: s.Took}
		if s.Stream {
			m.Kind = "stream"
		}
		switch {
		case s.Refused:
			m.Fate = "refused"
		case s.Lost:
			m.Fate = "lost"
		}
		p.record(m)
	})
	p.cluster.Watch(func(by string, e sim.Event) {
		p.recordCondition(by)
		m := Moment{Kind: "event", By: by, Of: e.Name, What: e.String()}
		switch e.Kind {
		case sim.Published:
			p.recordValues(by, e.Name)
		case sim.Joined, sim.Suspected, sim.Refuted, sim.Failed, sim.Departure, sim.Explained:
			held, _ := p.cluster.Node(by).Member(e.Name)
			m.Kind, m.State, m.From = "belief", held.State.String(), e.By
			m.Was, p.beliefs[by][e.Name] = p.beliefs[by][e.Name], m.State
			if e.Kind == sim.Suspected {
				p.watchTimer(by, e.Name)
			}
			if e.Kind == sim.Joined { // a join includes the member's metadata
				p.recordValues(by, e.Name)
			}
		case sim.NewStatus:
			m.Of = ""
		}
		p.record(m)
		p.recordTimers(by)
	})
}

// recordSettled records the lists with which the nodes of a settled cluster start, because no event reports those.
func (p *Player) recordSettled() {
	for _, by := range p.cluster.Names() {
		for m := range p.cluster.Node(by).Members() {
			if m.Name != by {
				p.beliefs[by][m.Name] = m.State.String()
				p.record(Moment{Kind: "belief", By: by, Of: m.Name, State: m.State.String()})
			}
		}
	}
}

// recordValues records which versions of a member's metadata a node has.
func (p *Player) recordValues(by, of string) {
	for _, key := range p.keys {
		value, ok := p.cluster.Node(by).Value(of, key)
		text, _, _ := strings.Cut(string(value), " ")
		if number, err := strconv.Atoi(text); ok && err == nil {
			p.record(Moment{Kind: "value", By: by, Of: of, Key: key, Count: number})
		}
	}
}

// recordCondition records the state of a node's process if it has changed.
func (p *Player) recordCondition(name string) {
	now, ok := p.cluster.Condition(name)
	was, known := p.conditions[name]
	if !ok || known && was == now {
		return
	}
	p.conditions[name] = now
	m := Moment{Kind: "node", By: name, Runs: now.Runs, State: now.Ended, New: !known || was.Started != now.Started}
	if m.New {
		p.beliefs[name] = map[string]string{}
		delete(p.timers.running, name)
	}
	switch {
	case now.Paused:
		m.State = "paused"
	case now.Leaving:
		m.State = "leaving"
	case now.Isolated:
		m.State = "isolated"
	}
	if p.voters {
		m.Quorum = now.Status.String()
	}
	p.record(m)
}

func (p *Player) record(m Moment) {
	m.At = p.cluster.Now()
	p.moments = append(p.moments, m)
}
