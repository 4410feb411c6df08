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

// A Player plays the lines of a story bit by bit, so that a page can show them while they happen.
type Player struct {
	cluster    *sim.Cluster
	done       []string      // the lines that are over
	current    string        // the line that lasts; empty: none
	began      time.Duration // when the last line was over
	moments    []Moment      // since the last answer
	conditions map[string]sim.Condition
	keys       []string // that lines publish
	voters     bool     // a line says who counts for quorum
	broken     bool     // a law does not hold, and the page knows it
	sent       int      // packets in this slice of time
}

func newPlayer() *Player {
	p := &Player{cluster: sim.New(sim.LAN()), conditions: map[string]sim.Condition{}, moments: []Moment{}}
	p.watch()
	p.note(Moment{Kind: "line"})
	return p
}

// follows reports whether some lines say what has happened until now, so that the player can go on with them. The line that lasts
// may be cut short: then they have a wait in its place.
func (p *Player) follows(lines []string) bool {
	over := len(p.done)
	if len(lines) < over || !slices.Equal(lines[:over], p.done) {
		return false
	}
	elapsed := p.cluster.Now() - p.began
	if len(lines) == over {
		return p.current == "" || elapsed == 0
	}
	wait, ok := waits(lines[over])
	return elapsed == 0 || lines[over] == p.current || ok && wait >= elapsed
}

// waits returns how long a line lets time pass, if it does nothing else.
func waits(line string) (time.Duration, bool) {
	a, err := sim.Parse(line)
	return a.For, err == nil && verb(line) == "wait"
}

// verb returns the first word of a line that makes sense.
func verb(line string) string { return strings.Fields(line)[0] }

// playAtMost is play, but stops after the virtual second in which it has recorded limit moments.
func (p *Player) playAtMost(ctx context.Context, lines []string, until time.Duration, limit int) error {
	for {
		next := min(until, p.cluster.Now().Truncate(time.Second)+time.Second)
		if err := p.play(ctx, lines, next); err != nil || next == until || len(p.moments) >= limit {
			return err
		}
	}
}

// play lets lines happen until a moment. After the last line, time goes on. The error is that of ctx.
func (p *Player) play(ctx context.Context, lines []string, until time.Duration) error {
	for i := len(p.done); i < len(lines); i++ {
		p.current = lines[i]
		over, err := p.line(ctx, lines[i], until)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			p.note(Moment{Kind: "wrong", Count: i, What: strings.TrimPrefix(err.Error(), "sim: ")})
		}
		if !over {
			return nil
		}
		p.done, p.current, p.began = append(p.done, lines[i]), "", p.cluster.Now()
		p.note(Moment{Kind: "line", Count: i + 1})
	}
	return p.pass(ctx, until)
}

// line plays a line until it is over, or until a moment. Lines that take no time are over at once.
func (p *Player) line(ctx context.Context, line string, until time.Duration) (over bool, err error) {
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
		err = p.pass(ctx, min(end, until))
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
	if err := p.small(a); err != nil {
		return true, err
	}
	err = p.cluster.Do("%s", line)
	p.lookAround()
	return true, err
}

// expect waits until a line is true. It looks as often as package sim does, so that the run stays the same however it is divided.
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
		if err := p.pass(ctx, min(end, until, now-since+slice)); err != nil {
			return false, err
		}
	}
}

// MostNodes is how many nodes a page can show.
const MostNodes = 200

// small refuses a line that brings more nodes than a page can show.
func (p *Player) small(a sim.Action) error {
	names := map[string]bool{"all": true, "others": true} // which are words, and no names
	words := len(names)
	for _, name := range slices.Concat(p.cluster.Names(), a.Who, a.Whom) {
		names[name] = true
	}
	if len(names)-words > MostNodes {
		return fmt.Errorf("the lab shows at most %d nodes; use nekton sim for larger clusters", MostNodes)
	}
	return nil
}

// pass lets time pass until a moment.
func (p *Player) pass(ctx context.Context, until time.Duration) error {
	for now := p.cluster.Now(); now < until; now = p.cluster.Now() {
		if err := p.cluster.RunContext(ctx, min(until-now, slice-now%slice)); err != nil {
			return err
		}
		if p.cluster.Now()%slice == 0 {
			if p.sent > perSlice {
				p.note(Moment{Kind: "more", Count: p.sent - perSlice})
			}
			p.sent = 0
		}
		p.lookAround()
		var law *sim.Violation
		if errors.As(p.cluster.Err(), &law) && !p.broken {
			p.broken = true
			p.note(Moment{Kind: "wrong", Count: len(p.done), What: law.Error()})
		}
	}
	return nil
}

func (p *Player) lookAround() {
	for _, name := range p.cluster.Names() {
		p.look(name)
	}
}
