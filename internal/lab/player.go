package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A Player runs a scenario incrementally, so that the page can display it while it runs.
type Player struct {
	cluster    *sim.Cluster
	done       []string      // the completed commands
	current    string        // the command in progress, if any
	began      time.Duration // when the previous command completed
	moments    []Moment      // events recorded since the last response
	conditions map[string]sim.Condition
	beliefs    map[string]map[string]string // the recorded state of each member, by node
	timers     timers
	keys       []string // metadata keys published so far
	voters     bool     // the scenario has configured voters
	broken     bool     // an invariant violation has already been reported
	sent       int      // messages in the current time slice
}

func newPlayer() *Player {
	p := &Player{
		cluster: sim.New(sim.LAN()), moments: []Moment{},
		conditions: map[string]sim.Condition{}, beliefs: map[string]map[string]string{}, timers: newTimers(sim.LAN()),
	}
	p.watch()
	p.record(Moment{Kind: "line"})
	return p
}

// canContinue reports whether a scenario matches the run so far, so that it needs no replay. The scenario may replace the command in
// progress with a wait that is at least as long as the elapsed time.
func (p *Player) canContinue(lines []string) bool {
	over := len(p.done)
	if len(lines) < over || !slices.Equal(lines[:over], p.done) {
		return false
	}
	elapsed := p.cluster.Now() - p.began
	if len(lines) == over {
		return p.current == "" || elapsed == 0
	}
	wait, ok := parseWait(lines[over])
	return elapsed == 0 || lines[over] == p.current || ok && wait >= elapsed
}

// parseWait returns the duration of a wait command, or false for any other line.
func parseWait(line string) (time.Duration, bool) {
	a, err := sim.Parse(line)
	return a.For, err == nil && verb(line) == "wait"
}

// verb returns the first word of a command, which must not be blank.
func verb(line string) string { return strings.Fields(line)[0] }

// playAtMost is like play, but stops at the end of the virtual second in which the number of recorded events reaches limit.
func (p *Player) playAtMost(ctx context.Context, lines []string, until time.Duration, limit int) error {
	for {
		next := min(until, p.cluster.Now().Truncate(time.Second)+time.Second)
		if err := p.play(ctx, lines, next); err != nil || next == until || len(p.moments) >= limit {
			return err
		}
	}
}

// play runs the scenario up to the given virtual time, which may be after its last command. It returns an error only if ctx is done.
func (p *Player) play(ctx context.Context, lines []string, until time.Duration) error {
	for i := len(p.done); i < len(lines); i++ {
		p.current = lines[i]
		over, err := p.runCommand(ctx, lines[i], until)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			p.record(Moment{Kind: "wrong", Count: i, What: strings.TrimPrefix(err.Error(), "sim: ")})
		}
		if !over {
			return nil
		}
		p.done, p.current, p.began = append(p.done, lines[i]), "", p.cluster.Now()
		p.record(Moment{Kind: "line", Count: i + 1})
	}
	return p.advance(ctx, until)
}

// runCommand runs one command, but not beyond the given virtual time. over reports whether the command has completed.
func (p *Player) runCommand(ctx context.Context, line string, until time.Duration) (over bool, err error) {
	a, err := sim.Parse(line)
	if err != nil {
		return true, err
	}
	end := p.cluster.Later(a.For)
	if p.cluster.Now() > p.began {
		end = p.began + a.For
	}
	switch verb(line) {
	case "wait":
		err = p.advance(ctx, min(end, until))
		return p.cluster.Now() >= end, err
	case "expect":
		return p.expect(ctx, a, end, until)
	case "publish":
		if !slices.Contains(p.keys, a.Key) {
			p.keys = append(p.keys, a.Key)
		}
	case "voters":
		p.voters = true
	}
	if err := p.checkSize(a); err != nil {
		return true, err
	}
	err = p.cluster.Do("%s", line)
	p.recordConditions()
	if err != nil {
		return true, err
	}
	switch verb(line) {
	case "set":
		p.timers.set(a.Key, a.Value)
	case "settle":
		p.recordSettled()
	}
	return true, nil
}

// expect advances time until an expectation is met. It polls at the same times as package sim, so that the run does not depend on how it is
// split into requests.
func (p *Player) expect(ctx context.Context, a sim.Action, end, until time.Duration) (over bool, err error) {
	a.For = 0
	for {
		now := p.cluster.Now()
		since := (now - p.began) % slice
		if since == 0 || now >= end {
			if err := p.cluster.Do("%s", a); err == nil || now >= end || p.cluster.Err() != nil {
				return true, err
			}
		}
		if now >= until {
			return false, nil
		}
		if err := p.advance(ctx, min(end, until, now-since+slice)); err != nil {
			return false, err
		}
	}
}

// MostNodes is the maximum number of nodes that the page can show.
const MostNodes = 200

// checkSize rejects a command that would grow the cluster beyond MostNodes.
func (p *Player) checkSize(a sim.Action) error {
	names := map[string]bool{"all": true, "others": true} // wildcards, which do not count as nodes
	words := len(names)
	for _, name := range slices.Concat(p.cluster.Names(), a.Who, a.Whom) {
		names[name] = true
	}
	if len(names)-words > MostNodes {
		return fmt.Errorf("the lab shows at most %d nodes; use nekton sim for larger clusters", MostNodes)
	}
	return nil
}

// advance runs the cluster up to the given virtual time, and records process states and invariant violations.
func (p *Player) advance(ctx context.Context, until time.Duration) error {
	for now := p.cluster.Now(); now < until; now = p.cluster.Now() {
		if err := p.cluster.RunContext(ctx, min(until-now, slice-now%slice)); err != nil {
			return err
		}
		p.recordConditions()
		if p.cluster.Now()%slice == 0 {
			p.endSlice()
		}
		var law *sim.Violation
		if errors.As(p.cluster.Err(), &law) && !p.broken {
			p.broken = true
			p.record(Moment{Kind: "wrong", Count: len(p.done), What: law.Error()})
		}
	}
	return nil
}

// endSlice records what no event reports: the omitted messages of a time slice, and the timers that confirmations have changed in it.
func (p *Player) endSlice() {
	if p.sent > perSlice {
		p.record(Moment{Kind: "more", Count: p.sent - perSlice})
	}
	p.sent = 0
	for _, name := range p.cluster.Names() {
		p.recordTimers(name)
	}
}

func (p *Player) recordConditions() {
	for _, name := range p.cluster.Names() {
		p.recordCondition(name)
	}
}
