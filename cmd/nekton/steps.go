package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
)

func quiet() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// steps are the story, in its order.
func steps() []step {
	return []step{
		{"form", "five nodes start, discover each other and gain quorum", true, (*story).form},
		{"metadata", "each node publishes metadata, and gossip delivers it to all", false, (*story).publish},
		{"crash", "a2 crashes, and the other nodes detect the failure", true, (*story).detect},
		{"outage", "zone b crashes too, and the two survivors lose quorum", true, (*story).lose},
		{"override", "zone b is removed from the voters, which restores quorum", true, (*story).giveUp},
		{"restart", "the crashed nodes restart on new ports and rejoin", true, (*story).heal},
		{"restore", "zone b is added back to the voters", false, (*story).takeBack},
		{"messages", "a1 broadcasts a message, then sends a request to each node", false, (*story).talk},
		{"leave", "b2 leaves gracefully and is not reported as failed", true, (*story).leave},
		{"shutdown", "all nodes leave without leaking goroutines or sockets", false, (*story).stop},
	}
}

func (s *story) form() (string, error) {
	for _, a := range s.actors {
		if err := s.start(a, names(s.actors)...); err != nil {
			return "", err
		}
		s.did("%s listens on %s", a.name, a.addr)
	}
	if err := s.until("all nodes have joined and have quorum", s.spread("after the last join, "), s.together); err != nil {
		return "", err
	}
	return "five nodes formed a cluster", nil
}

func (s *story) publish() (string, error) {
	s.did("each node publishes its role, disks and load")
	for _, a := range s.actors {
		err := errors.Join(a.node.Set("role", "storage"), a.node.Set("disks", []string{"sda", "sdb"}), a.node.Set("load", 7))
		if err != nil {
			return "", err
		}
	}
	writer := s.actors[0]
	if err := s.until("all nodes have all 15 values", s.spread(""), s.each(func(a *actor) (missing string) {
		for _, of := range s.actors {
			missing += a.reads(of, "role", "storage") + a.reads(of, "disks", "[sda sdb]") + a.reads(of, "load", "7")
		}
		return missing
	})); err != nil {
		return "", err
	}
	s.did("a1 publishes load=42")
	if err := errors.Join(writer.node.Set("load", 42), s.until("all nodes have the update", s.spread(""), s.each(func(a *actor) string {
		return a.reads(writer, "load", "42")
	}))); err != nil {
		return "", err
	}
	s.did("a1 deletes its role")
	return "each node reads all metadata from its local copy",
		errors.Join(writer.node.Delete("role"), s.until("all nodes have the deletion", s.spread(""), s.each(func(a *actor) string {
			return a.reads(writer, "role", "<nil>")
		})))
}

// reads says what is wrong if a node does not read the wanted value of another one.
func (a *actor) reads(of *actor, key, want string) string {
	m, _ := a.node.Member(of.name)
	if got := fmt.Sprint(m.Values()[key]); got != want {
		return fmt.Sprintf("%s reads %s=%s for %s; ", a.name, key, got, of.name)
	}
	return ""
}

func (s *story) detect() (string, error) {
	victim := s.actors[1]
	s.did("waiting one protocol period for the probe schedule to settle")
	if err := s.rest(s.timing.ProbeInterval); err != nil {
		return "", err
	}
	s.did("a2 is killed: its sockets close without a leave message")
	s.kill(victim)
	err := s.until("a peer suspects a2", s.suspicion(), func() string {
		for _, a := range s.running() {
			if m, ok := a.node.Member(victim.name); !ok || m.State == nekton.Suspect {
				return ""
			}
		}
		return "no node suspects a2"
	})
	if err != nil {
		return "", err
	}
	return "all nodes detected the failure of a2", s.until("all nodes declare a2 failed", s.death(), s.gone(victim, nekton.Failed))
}

func (s *story) lose() (string, error) {
	s.did("waiting one protocol period for a2's neighbors to connect to each other")
	if err := s.rest(s.timing.ProbeInterval); err != nil {
		return "", err
	}
	s.did("b1 and b2 are killed: 2 of 5 voters remain, and quorum needs 3")
	s.kill(s.actors[2], s.actors[3])
	return "a1 and w report that they have no quorum", s.until("no node has quorum", s.death(), s.each(func(a *actor) string {
		if a.node.InMajority() {
			return a.name + " still has quorum"
		}
		return ""
	}))
}

func (s *story) giveUp() (string, error) {
	s.did("an operator sets the voters to a1, a2 and w")
	s.vote("a1", "a2", "w")
	return "a1 and w have quorum with 2 of 3 voters", s.until("quorum is restored", atOnce, s.majority)
}

func (s *story) heal() (string, error) {
	for _, a := range s.actors {
		if a.end == "" {
			continue
		}
		before := a.addr
		if err := s.start(a, "a1", "a2", "w"); err != nil {
			return "", err
		}
		s.did("%s restarts on %s (was %s)", a.name, a.addr, before)
	}
	return "three nodes rejoined, and peers learned their new addresses",
		s.until("all nodes have the new addresses", s.spread("after the last join, "), s.together)
}

func (s *story) takeBack() (string, error) {
	s.did("an operator sets the voters to all five nodes")
	s.vote(names(s.actors)...)
	return "5 of 5 voters are available", s.until("all nodes count five voters", atOnce, s.each(func(a *actor) string {
		if alive, _ := a.node.Voters(); len(alive) != len(s.actors) {
			return fmt.Sprintf("%s counts %v", a.name, alive)
		}
		return ""
	}))
}

func (s *story) talk() (string, error) {
	heard := make(chan string, len(s.actors))
	for _, a := range s.actors {
		a.node.Handle("hello", func(m nekton.Message) ([]byte, error) {
			heard <- a.name
			s.happened <- happening{at: a, text: fmt.Sprintf("received %q from %s", m.Body, m.From)}
			return nil, nil
		})
		a.node.Handle("name?", func(nekton.Message) ([]byte, error) { return []byte(a.name), nil })
	}
	caller, others := s.actors[0], s.actors[1:]
	s.did("a1 broadcasts a message")
	if err := caller.node.Broadcast("hello", []byte("hello")); err != nil {
		return "", err
	}
	err := s.until("all nodes have the broadcast", s.spread(""), func() string {
		if len(heard) < len(others) {
			return fmt.Sprintf("%d of %d nodes have received it", len(heard), len(others))
		}
		return ""
	})
	if err != nil {
		return "", err
	}
	s.did("a1 requests the name of each node")
	for _, a := range others {
		if answer, err := caller.node.Ask(s.ctx, a.name, "name?", nil); err != nil || string(answer) != a.name {
			return "", fmt.Errorf("%s responded with %q, error: %w", a.name, answer, err)
		}
	}
	s.took("four sequential requests complete", atOnce)
	return "all nodes received the broadcast and responded", nil
}

func (s *story) leave() (string, error) {
	leaver := s.actors[3]
	s.did("b2 sends a leave message and shuts down")
	if err := s.close(leaver); err != nil {
		return "", err
	}
	return "all nodes report b2 as left, not failed", s.until("all nodes see that b2 left", s.spread(""), s.gone(leaver, nekton.Left))
}

func (s *story) stop() (string, error) {
	before := runtime.NumGoroutine()
	s.did("the remaining nodes leave one by one")
	for _, a := range s.running() {
		if err := s.close(a); err != nil {
			return "", err
		}
	}
	err := s.until("all their goroutines have exited", atOnce, func() string {
		if now := runtime.NumGoroutine(); now > s.routines {
			return fmt.Sprintf("%d goroutines remain; there were %d before the first node", now, s.routines)
		}
		return ""
	})
	for _, a := range s.actors {
		streams, err1 := net.Listen("tcp", a.addr)
		packets, err2 := net.ListenPacket("udp", a.addr)
		if err = errors.Join(err, err1, err2); err != nil {
			return "", err
		}
		err = errors.Join(streams.Close(), packets.Close())
	}
	return fmt.Sprintf("%d goroutines before, %d after; all ports are free", before, s.routines), err
}

// running returns the actors whose nodes run.
func (s *story) running() (running []*actor) {
	for _, a := range s.actors {
		if a.end == "" {
			running = append(running, a)
		}
	}
	return running
}

func names(actors []*actor) (names []string) {
	for _, a := range actors {
		names = append(names, a.name)
	}
	return names
}

// kill lets nodes crash.
func (s *story) kill(victims ...*actor) {
	for _, a := range victims {
		a.end = "killed"
		a.node.Kill()
	}
}

// close lets a node leave.
func (s *story) close(a *actor) error {
	a.end = "left"
	return a.node.Close()
}

// vote tells all running nodes which members vote.
func (s *story) vote(names ...string) {
	for _, a := range s.running() {
		a.node.SetVoters(names...)
	}
}

// each returns a function that asks all running nodes, and returns the first answer that is not empty.
func (s *story) each(ask func(*actor) (missing string)) func() string {
	return func() string {
		for _, a := range s.running() {
			if missing := ask(a); missing != "" {
				return missing
			}
		}
		return ""
	}
}

// together checks that all running nodes see each other at their addresses, and have the majority.
func (s *story) together() string {
	return s.each(func(a *actor) string {
		var missing []string
		for _, b := range s.running() {
			if m, ok := a.node.Member(b.name); !ok || m.State != nekton.Alive || m.Addr.String() != b.addr {
				missing = append(missing, b.name)
			}
		}
		if len(missing) > 0 {
			return fmt.Sprintf("%s does not see %s", a.name, strings.Join(missing, ", "))
		}
		return ""
	})() + s.majority()
}

// majority checks that all running nodes have the majority.
func (s *story) majority() string {
	return s.each(func(a *actor) string {
		if !a.node.InMajority() {
			return a.name + " has no quorum"
		}
		return ""
	})()
}

// gone checks that all running nodes know that a node has failed or left.
func (s *story) gone(of *actor, state nekton.State) func() string {
	return s.each(func(a *actor) string {
		for _, m := range a.node.Gone() {
			if m.Name == of.name && m.State == state {
				return ""
			}
		}
		return fmt.Sprintf("%s does not see %s as %v", a.name, of.name, state)
	})
}

// A span is what theory says about a duration, and why.
type span struct {
	low, high time.Duration
	why       string
}

// atOnce is for steps that need only a few packets on this machine.
var atOnce = span{high: 100 * time.Millisecond, why: "no protocol timer is involved"}

// spread is how long a gossip update takes to reach all nodes. See docs/protocol.md.
func (s *story) spread(before string) span {
	hops := 0 // ⌈log₃ n⌉
	for reached := 1; reached < len(s.actors); reached *= 3 {
		hops++
	}
	pause := s.timing.GossipInterval * 3 / 2
	return span{high: time.Duration(hops+1) * pause, why: fmt.Sprintf(
		"%s%d gossip hops plus one spare round, at most %v each", before, hops, pause)}
}

// suspicion is how long it takes until a crashed process is suspected.
func (s *story) suspicion() span {
	return span{high: atOnce.high, why: "its neighbors see their idle TCP connections to it close"}
}

// death is how long it takes until all nodes have declared it failed.
func (s *story) death() span {
	whole := s.timing.ProbeInterval
	short := whole / 10
	return span{short, atOnce.high + short + whole, fmt.Sprintf(
		"closed connections, then %v to refute because reconnects are refused; %v more if only one neighbor is left", short, whole)}
}
