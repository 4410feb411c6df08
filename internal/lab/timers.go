package lab

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/nekton-go/nekton/sim"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// timers follows the suspicion timeouts of the papers (SWIM §4.2, Lifeguard §IV-B), so that the page can draw them. A node does not report
// its deadlines, so they are computed from its suspicions. There is no timer while an extension of nekton decides instead.
type timers struct {
	cfg     member.Config               // the settings that the timeout depends on
	isOff   bool                        // the scenario has a setting that changes the formula
	running map[string]map[string]timer // by node, and then by suspect
}

type timer struct {
	ends          time.Duration // zero if there is no timer
	confirmations int
}

const (
	// maxTimedNodes is the size of the largest cluster in which the page has room for timers.
	maxTimedNodes = 16

	// maxConfirmations is Lifeguard's K.
	maxConfirmations = 3
)

func newTimers(s sim.Settings) timers {
	return timers{
		cfg:     member.Config{SuspicionMult: s.SuspicionMult, ProbeInterval: s.ProbeInterval},
		running: map[string]map[string]timer{},
	}
}

// set follows a command set. The simulator has accepted it, so its value parses.
func (t *timers) set(name, value string) {
	switch name {
	case "Rules":
		_ = t.cfg.Rules.UnmarshalText([]byte(value))
	case "SuspicionMult":
		t.cfg.SuspicionMult, _ = strconv.Atoi(value)
	case "ProbeInterval":
		t.cfg.ProbeInterval, _ = time.ParseDuration(value)
	case "ForgivenPause", "Memberlist":
		t.isOff = true
	}
}

// timerOf returns the timer that a node has for a member.
func (t *timers) timerOf(node sim.Node, condition sim.Condition, m member.Member) timer {
	s := m.Suspicion
	isOverruled := condition.Isolated || s.Refused > 0 || s.Declared || s.NoGossip || s.Asked > 0
	if m.State != member.Suspect || isOverruled && t.cfg.Rules == swim.Nekton {
		return timer{}
	}

	live, witnesses := 0, -1 // this node is no witness
	for other := range node.Members() {
		if other.State.Live() {
			live++
		}
		if other.State == member.Alive && other.Added < m.Heard {
			witnesses++
		}
	}
	expected := 0
	switch t.cfg.Rules {
	case swim.Lifeguard:
		expected = min(maxConfirmations, live-2)
	case swim.Nekton:
		expected = min(maxConfirmations, witnesses)
	}

	confirmations := len(s.Accusers) - 1
	return timer{condition.Started + s.Start + t.cfg.SuspicionTimeout(live, confirmations, expected), confirmations}
}

// watchTimer starts to follow the timer that a node has for a suspect.
func (p *Player) watchTimer(by, of string) {
	if p.timers.isOff || len(p.cluster.Names()) > maxTimedNodes {
		return
	}
	if p.timers.running[by] == nil {
		p.timers.running[by] = map[string]timer{}
	}
	p.timers.running[by][of] = timer{}
}

// recordTimers records the timers of a node that have changed.
func (p *Player) recordTimers(by string) {
	running := p.timers.running[by]
	if len(running) == 0 {
		return
	}
	node := p.cluster.Node(by)
	for _, of := range slices.Sorted(maps.Keys(running)) {
		m, _ := node.Member(of)
		was, now := running[of], p.timers.timerOf(node, p.conditions[by], m)
		running[of] = now
		if m.State != member.Suspect {
			delete(running, of)
		}
		if now == was {
			continue
		}

		moment := Moment{Kind: "timer", By: by, Of: of, Ends: now.ends, Count: now.confirmations}
		if isConfirmed := now.confirmations > was.confirmations && now.ends < was.ends; isConfirmed {
			moment.From, moment.Took = m.Suspicion.Accusers[now.confirmations], was.ends-now.ends
		}
		p.record(moment)
	}
}
