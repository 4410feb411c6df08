package lab

import (
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A Moment is something that has happened. Fields that do not concern its kind are left out.
type Moment struct {
	At   time.Duration `json:"at"` // in nanoseconds, as all times
	Kind string        `json:"kind"`

	// packet, stream: From sends something to To. belief: By holds Of in State, and From has accused it.
	// event: something else has happened at By. value: By reads number Count of Key of Of.
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	By    string `json:"by,omitempty"`
	Of    string `json:"of,omitempty"`
	State string `json:"state,omitempty"`
	Key   string `json:"key,omitempty"`
	What  string `json:"what,omitempty"` // in the words of a trace

	Took time.Duration `json:"took,omitempty"`
	Fate string        `json:"fate,omitempty"` // lost or refused; empty: it arrives

	// node: what has become of By. New says that it is another process than before, which knows nobody.
	New    bool   `json:"new,omitempty"`
	Runs   bool   `json:"runs,omitempty"`
	Quorum string `json:"quorum,omitempty"`

	// line: line Count begins, or if there is none, the story is over. wrong: what is wrong with it. more: so many packets are not told.
	Count int `json:"count,omitempty"`
}

// The network carries thousands of packets within some milliseconds when a large cluster starts. Nobody can follow these, so that
// only the first of each slice of time are told.
const (
	slice    = 10 * time.Millisecond // also how often a line with expect looks
	perSlice = 300
)

// watch notes everything that happens in a cluster.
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
		p.note(m)
	})
	p.cluster.Watch(func(by string, e sim.Event) {
		p.look(by)
		m := Moment{Kind: "event", By: by, Of: e.Name, What: e.String()}
		switch e.Kind {
		case sim.Published:
			p.read(by, e.Name)
		case sim.Joined, sim.Suspected, sim.Refuted, sim.Failed, sim.Departure, sim.Explained:
			held, _ := p.cluster.Node(by).Member(e.Name)
			m.Kind, m.State, m.From = "belief", held.State.String(), e.By
			if e.Kind == sim.Joined { // with its values
				p.read(by, e.Name)
			}
		case sim.NewStatus:
			m.Of = ""
		}
		p.note(m)
	})
}

// read notes what a node has read of a member.
func (p *Player) read(by, of string) {
	for _, key := range p.keys {
		value, ok := p.cluster.Node(by).Value(of, key)
		text, _, _ := strings.Cut(string(value), " ")
		if number, err := strconv.Atoi(text); ok && err == nil {
			p.note(Moment{Kind: "value", By: by, Of: of, Key: key, Count: number})
		}
	}
}

// look notes what has become of a node, if that has changed.
func (p *Player) look(name string) {
	now, ok := p.cluster.Condition(name)
	was, known := p.conditions[name]
	if !ok || known && was == now {
		return
	}
	p.conditions[name] = now
	m := Moment{Kind: "node", By: name, Runs: now.Runs, State: now.Ended, New: !known || was.Started != now.Started}
	switch {
	case now.Paused:
		m.State = "paused"
	case now.Leaving:
		m.State = "leaving"
	case now.CutOff:
		m.State = "isolated"
	}
	if p.voters {
		m.Quorum = now.Status.String()
	}
	p.note(m)
}

func (p *Player) note(m Moment) {
	m.At = p.cluster.Now()
	p.moments = append(p.moments, m)
}
