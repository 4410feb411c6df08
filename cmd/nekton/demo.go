package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/term"

	"github.com/nekton-go/nekton"
)

const demoHelp = `Starts five nodes on loopback, two in each of two zones and a witness, and takes them through
eleven steps: they form a cluster, share metadata and messages, elect a leader and assign shards, hand
shards over gracefully, survive the leader's crash, lose a zone and with it quorum, recover, and leave.
That takes about 25 seconds. Each step is checked against the nodes' own views, and measured times are
printed next to the expected ones.

On a terminal the output is a live table; otherwise it is a log. The exit status is 0 if all steps pass.
NO_COLOR in the environment turns colors off.
`

// demo is nekton demo.
func demo(ctx context.Context, c *command) error {
	plain := c.Bool("plain", false, "print a log instead of the live table, even on a terminal")
	interval := c.duration("interval", time.Second,
		"the protocol `period`, at least 50ms; the other protocol timings scale with it, but not those of leases and shards")
	if args, err := c.parse(demoHelp); err != nil {
		return err
	} else if len(args) > 0 {
		return usageError{fmt.Errorf("unexpected argument %q", args[0])}
	}
	if *interval < 50*time.Millisecond {
		return usageError{fmt.Errorf("-interval %v is too short: want at least 50ms", *interval)}
	}
	s := newStory(ctx, &board{out: c.out, suspects: map[[2]string]bool{}}, *interval)
	canPaint := runtime.GOOS != "windows" && os.Getenv("TERM") != "dumb"
	if file, ok := c.out.(*os.File); ok && !*plain && canPaint && term.IsTerminal(int(file.Fd())) {
		s.board.open(file)
		s.pause = 800 * time.Millisecond
	}
	return s.tell()
}

// A story is one run of the demo.
type story struct {
	ctx      context.Context
	board    *board
	timing   nekton.Timing
	pause    time.Duration // between two steps
	actors   []*actor
	happened chan happening
	acted    time.Time // when the story last did something to the cluster
	routines int       // goroutines of the process before the first node

	assignments map[string]assignment // by job, as last seen
	home        string                // the zone of the first leader; the other zone is lost
}

// witness is the name and the zone of the node that only votes.
const witness = "w"

// An actor is a node, which may be started again and again.
type actor struct {
	name, zone string
	node       *nekton.Node // of the latest start
	worker     *worker      // nil if the application does not run
	addr       string
	end        string // why it does not run: it was killed, or left; empty if it runs
}

// A happening is an event that a node tells, or a text.
type happening struct {
	at *actor
	nekton.Event
	text string
}

func newStory(ctx context.Context, b *board, interval time.Duration) *story {
	s := &story{
		ctx: ctx, board: b, pause: 50 * time.Millisecond, happened: make(chan happening, 1000), routines: runtime.NumGoroutine(),
		timing:      nekton.Timing{ProbeInterval: interval, ProbeTimeout: interval / 2, GossipInterval: interval / 5, SuspicionMult: 4},
		assignments: map[string]assignment{},
	}
	for _, name := range []string{"a1", "a2", "b1", "b2", witness} {
		s.actors = append(s.actors, &actor{name: name, zone: name[:1], end: "not started"})
	}
	b.actors, b.steps, b.began = s.actors, steps(), time.Now()
	return s
}

// A step is one of the steps of the story.
type step struct {
	name, title string
	table       bool // whether the views of all nodes are printed after it
	play        func(*story) (seen string, err error)
}

// tell plays the steps until one fails.
func (s *story) tell() (err error) {
	defer func() {
		s.board.close(err)
		s.kill(s.running()...)
	}()
	for i, step := range s.board.steps {
		s.board.begin(i)
		seen, err := step.play(s)
		if err == nil {
			s.board.finish(seen)
			err = s.rest(s.pause)
		}
		if s.ctx.Err() != nil {
			return fmt.Errorf("interrupted in step %d (%s)", i+1, step.name)
		}
		if err != nil {
			return fmt.Errorf("step %d (%s) failed: %w", i+1, step.name, err)
		}
	}
	return nil
}

// start starts a node on a free port, and follows its events.
func (s *story) start(a *actor, voters ...string) error {
	cfg := nekton.Config{Name: a.name, Listen: "127.0.0.1:0", Cluster: "nekton-demo", Voters: voters, Timing: s.timing, Logger: quiet()}
	for _, other := range s.actors {
		if other.end == "" {
			cfg.Join = append(cfg.Join, other.addr)
		}
	}
	node, err := nekton.Start(cfg)
	if err != nil {
		return err
	}
	self, _ := node.Member(a.name)
	a.node, a.addr, a.end = node, self.Addr.String(), ""
	go func() {
		for e := range node.Events(context.Background()) {
			s.happened <- happening{at: a, Event: e}
		}
	}()
	return nil
}

// did says what the story has done to the cluster. Times are counted from here.
func (s *story) did(format string, args ...any) {
	s.acted = time.Now()
	s.board.say(s.acted, format, args...)
}

// until waits until something is seen, and says how long that took. seen returns what is missing.
func (s *story) until(what string, theory span, seen func() (missing string)) error {
	err := s.await(what, theory, seen)
	if err == nil {
		s.took(what, theory)
	}
	return err
}

// await is until without a measurement. It gives up only long after the expected time, because the machine may be busy.
func (s *story) await(what string, theory span, seen func() (missing string)) error {
	s.board.awaits, s.board.since = what+" (expected: "+theory.String()+")", s.acted
	defer func() { s.board.awaits = "" }()
	patience := 3*theory.high + 30*time.Second
	late := time.NewTimer(patience)
	defer late.Stop()
	frame := time.NewTicker(50 * time.Millisecond)
	defer frame.Stop()
	for {
		missing := seen()
		if missing == "" {
			return nil
		}
		select {
		case h := <-s.happened:
			s.board.note(h)
		case <-frame.C:
			s.board.paint()
		case <-late.C:
			return fmt.Errorf("timed out after %v waiting until %s: %s", patience, what, missing)
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
	}
}

// took compares the time since the last call of did with theory.
func (s *story) took(what string, theory span) {
	m := measurement{s.board.steps[s.board.step].name, what, time.Since(s.acted), theory}
	_ = s.rest(10 * time.Millisecond) // what the nodes say stands before it
	s.board.measure(m)
}

// rest waits, so that people can read, and notes what nodes say meanwhile.
func (s *story) rest(pause time.Duration) error {
	frame := time.NewTicker(50 * time.Millisecond)
	defer frame.Stop()
	for over := time.After(pause); ; {
		select {
		case h := <-s.happened:
			s.board.note(h)
		case <-frame.C:
			s.board.paint()
		case <-over:
			return nil
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
	}
}
