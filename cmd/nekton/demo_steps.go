package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"runtime"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
)

func quiet() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// steps are the story, in its order.
func steps() []step {
	return []step{
		{"form", "five nodes start, discover each other and gain quorum", true, (*story).form},
		{"metadata", "each node publishes metadata, and gossip delivers it to all", false, (*story).publish},
		{"messages", "a1 broadcasts a message, then sends a request to each node", false, (*story).talk},
		{"elect", "the nodes elect a leader, and assign 12 shards", true, (*story).elect},
		{"handoff", "a worker stops, as in a deployment, and hands its shards over", true, (*story).handOver},
		{"crash", "the leader crashes, and others take over its role and its shards", true, (*story).failOver},
		{"outage", "the other zone crashes too, and the two survivors lose quorum", true, (*story).lose},
		{"override", "that zone is removed from the voters, which restores quorum", true, (*story).giveUp},
		{"restart", "the crashed nodes restart on new ports, rejoin and vote again", true, (*story).heal},
		{"leave", "b2 leaves gracefully and is not reported as failed", true, (*story).leave},
		{"shutdown", "all nodes leave without leaking goroutines or sockets", false, (*story).stop},
	}
}

func (s *story) form() (string, error) {
	for _, a := range s.actors {
		if err := s.start(a, names(s.actors)...); err != nil {
			return "", err
		}
		if err := a.startWorker(s.ctx); err != nil {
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

func (s *story) elect() (string, error) {
	s.did("all but w, the witness, campaign (TTL %v) and ask for shards", leaderTTL)
	s.did("voters keep nothing on disk, so they start with a quiet period of %v", lease.MaxTerm)
	s.acted = s.board.began
	if err := s.until("one node is the leader", election, s.assigned(leaderJob)); err != nil {
		return "", err
	}
	leader := s.assignments[leaderJob]
	s.board.say(time.Now(), "%s leads with fencing token %d", leader.owner.name, leader.token)
	return leader.owner.name + " is the leader, and each shard has one owner",
		s.until("each shard runs on one node", firstPlacement, s.assigned(shardJobs()...))
}

// handOver stops a worker outside the leader's zone, so that the survivor of the later steps still has shards.
func (s *story) handOver() (string, error) {
	s.home = s.assignments[leaderJob].owner.zone
	others, _ := s.sides()
	leaver := others[0]
	before := maps.Clone(s.assignments)
	s.did("%s ends its call of Serve, as on SIGTERM; its node stays as a voter", leaver.name)
	leaver.worker.handOver()
	err := s.until("other nodes run the shards of "+leaver.name, shardHandoff, func() string {
		if jobs := leaver.jobs(); len(jobs) > 0 {
			return fmt.Sprintf("%s still runs %d jobs", leaver.name, len(jobs))
		}
		return s.assigned(shardJobs()...)()
	})
	if err != nil {
		return "", err
	}
	moved := s.reportMoves(before)
	var longest time.Duration
	for _, job := range moved {
		stopped := before[job].owner.worker.changedAt(job)
		started := s.assignments[job].owner.worker.changedAt(job)
		if started.Before(stopped) {
			return "", fmt.Errorf("shard %s had two owners for %v", job, stopped.Sub(started))
		}
		longest = max(longest, started.Sub(stopped))
	}
	return fmt.Sprintf("%s handed over %d shards; the longest gap was %s", leaver.name, len(moved), report.Short(longest)), nil
}

// reportMoves prints and returns the shards that have another owner than before.
func (s *story) reportMoves(before map[string]assignment) (moved []string) {
	for _, job := range shardJobs() {
		if from, to := before[job].owner, s.assignments[job].owner; from != to {
			moved = append(moved, job)
			s.board.say(time.Now(), "shard %s moved from %s to %s, with a higher token", job, from.name, to.name)
		}
	}
	return moved
}

func (s *story) failOver() (string, error) {
	if err := s.settle(s.board.began); err != nil {
		return "", err
	}
	if err := s.await("all jobs run", shardFailover, s.assigned(append(shardJobs(), leaderJob)...)); err != nil { // they may have moved
		return "", err
	}
	before := maps.Clone(s.assignments)
	victim := before[leaderJob].owner
	s.home = victim.zone
	s.did("%s is killed: it neither leaves nor releases its leases", victim.name)
	s.kill(victim)
	if err := s.detect(victim); err != nil {
		return "", err
	}
	if err := s.until("another node is the leader", leaderFailover, s.assigned(leaderJob)); err != nil {
		return "", err
	}
	leader := s.assignments[leaderJob]
	s.board.say(time.Now(), "%s leads with a higher fencing token, %d", leader.owner.name, leader.token)
	if err := s.until("each shard runs again", shardFailover, s.assigned(shardJobs()...)); err != nil {
		return "", err
	}
	moved := len(s.reportMoves(before))
	return fmt.Sprintf("%s replaced %s as the leader; %d shards moved and %d stayed", leader.owner.name, victim.name, moved,
		shardCount-moved), nil
}

// settle waits until one protocol period after a change of membership, by when the new neighbors have idle connections.
func (s *story) settle(changed time.Time) error {
	return s.rest(time.Until(changed.Add(s.timing.ProbeInterval)))
}

// detect waits until all nodes have detected a crash.
func (s *story) detect(victim *actor) error {
	err := s.until("a peer suspects "+victim.name, s.suspicion(), func() string {
		for _, a := range s.running() {
			if m, ok := a.node.Member(victim.name); !ok || m.State == nekton.Suspect {
				return ""
			}
		}
		return "no node suspects " + victim.name
	})
	if err != nil {
		return err
	}
	return s.until("all nodes declare "+victim.name+" failed", s.death(), s.gone(victim, nekton.Failed))
}

// sides returns the actors of the zone that is lost, and all others.
func (s *story) sides() (lost, kept []*actor) {
	for _, a := range s.actors {
		if a.zone == s.home || a.zone == witness {
			kept = append(kept, a)
		} else {
			lost = append(lost, a)
		}
	}
	return lost, kept
}

func (s *story) lose() (string, error) {
	if err := s.settle(s.acted); err != nil {
		return "", err
	}
	lost, _ := s.sides()
	s.did("%s are killed: 2 of 5 voters remain, and quorum needs 3", strings.Join(names(lost), " and "))
	s.kill(lost...)
	err := s.until("no node has quorum", s.death(), s.each(func(a *actor) string {
		if a.node.InMajority() {
			return a.name + " still has quorum"
		}
		return ""
	}))
	if err != nil {
		return "", err
	}
	return "without quorum, all work has stopped", s.until("no leader and no shard is running", stepDown, s.each(func(a *actor) string {
		if jobs := a.jobs(); len(jobs) > 0 {
			return fmt.Sprintf("%s still runs %d jobs", a.name, len(jobs))
		}
		return ""
	}))
}

func (s *story) giveUp() (string, error) {
	s.did("the demo ends that work here; it would resume %v after a change of voters", lease.MaxTerm)
	for _, a := range s.running() {
		a.stopWorker()
	}
	_, kept := s.sides()
	s.did("an operator sets the voters to %s", strings.Join(names(kept), ", "))
	s.vote(names(kept)...)
	return strings.Join(names(s.running()), " and ") + " have quorum with 2 of 3 voters", s.until("quorum is restored", atOnce, s.majority)
}

func (s *story) heal() (string, error) {
	_, kept := s.sides()
	for _, a := range s.actors {
		if a.end == "" {
			continue
		}
		before := a.addr
		if err := s.start(a, names(kept)...); err != nil {
			return "", err
		}
		s.did("%s restarts on %s (was %s)", a.name, a.addr, before)
	}
	if err := s.until("all nodes have the new addresses", s.spread("after the last join, "), s.together); err != nil {
		return "", err
	}
	s.did("an operator sets the voters to all five nodes")
	s.vote(names(s.actors)...)
	return "three nodes rejoined, and all five vote", s.until("all nodes count five voters", atOnce, s.each(func(a *actor) string {
		if alive, _ := a.node.Voters(); len(alive) != len(s.actors) {
			return fmt.Sprintf("%s counts %v", a.name, alive)
		}
		return ""
	}))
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
	err := s.until("all their goroutines have exited", shutdown, func() string {
		if now := runtime.NumGoroutine(); now > s.routines {
			return fmt.Sprintf("%d goroutines remain; there were %d before the first node", now, s.routines)
		}
		return ""
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d goroutines before, %d after; all ports are free", before, s.routines), s.await("all ports are free", atOnce, s.free)
}

// free checks that the ports of all nodes can be bound. Another program may have one for a moment.
func (s *story) free() string {
	for _, a := range s.actors {
		socket, err := transport.Listen(s.ctx, nil, a.addr)
		if err == nil {
			err = socket.Close()
		}
		if err != nil {
			return err.Error()
		}
	}
	return ""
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
		a.stopWorker()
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
