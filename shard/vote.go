package shard

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/lease"
)

// MaxGroups is the highest number of groups that [Vote] serves at a time.
const MaxGroups = 64

// Vote makes a node a voter of all groups that other members have joined, without being told their names. It is for a process that only
// votes, such as nekton agent, which must not call [Join] as well. It does nothing while the node is not a voter.
//
// The first keys of a group start [lease.MaxTerm] after its first member has joined. Groups beyond [MaxGroups] are refused with a warning.
// A group without members is dropped after ten minutes, or when another needs its place.
//
// Vote returns nil when ctx has ended. Otherwise the error wraps [net.ErrClosed] if the node is closed, or [ErrConfig].
func Vote(ctx context.Context, node *nekton.Node, leases *lease.Leases) error {
	if node == nil || leases == nil {
		return fmt.Errorf("shard: vote: %w: the node or its Leases is nil", ErrConfig)
	}
	v := &voter{node: node, leases: leases, joined: map[string][]string{}, seats: map[string]*seat{}}
	voting, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	spawn(&tasks, func() {
		for pause(voting, ttl/4) {
			v.reconcile()
		}
	})
	for e := range node.Events(ctx) {
		v.note(e)
	}
	stop()
	tasks.Wait()
	v.leave(func(*seat) bool { return true })
	if ctx.Err() == nil {
		return fmt.Errorf("shard: vote: %w", net.ErrClosed)
	}
	return nil
}

// A voter is the state of Vote. Each group that it joins gets a new registry, so rule V2 covers the check-ins that it has forgotten.
type voter struct {
	node   *nekton.Node
	leases *lease.Leases
	pace   logs.Pace
	seats  map[string]*seat // by group

	mu     sync.Mutex          // guards joined
	joined map[string][]string // the groups that each live member has joined with Join
}

// A seat is a group that Vote has joined.
type seat struct {
	group    *Group
	lastUsed time.Time
}

// note finds a member's groups in its metadata.
func (v *voter) note(e nekton.Event) {
	var groups []string
	for key := range e.Member.Values() {
		name, isStatus := strings.CutPrefix(key, Config{}.key("status"))
		if !isStatus {
			continue
		}
		if s, err := nekton.Get[status](e.Member, key); err == nil && !s.Automatic {
			groups = append(groups, name)
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if e.Kind == nekton.Gone {
		delete(v.joined, e.Member.Name)
	} else {
		v.joined[e.Member.Name] = groups
	}
}

// groupsInUse returns the names in order, so that voters with too many groups choose the same ones.
func (v *voter) groupsInUse() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	names := slices.Concat(slices.Collect(maps.Values(v.joined))...)
	slices.Sort(names)
	return slices.Compact(names)
}

// reconcile joins the groups that are in use, and leaves the others.
func (v *voter) reconcile() {
	now := time.Now()
	var missing []string
	for _, name := range v.groupsInUse() {
		if s := v.seats[name]; s != nil {
			s.lastUsed = now
		} else {
			missing = append(missing, name)
		}
	}
	needsRoom := len(v.seats)+len(missing) > MaxGroups
	v.leave(func(s *seat) bool {
		if needsRoom {
			return s.lastUsed.Before(now)
		}
		return now.Sub(s.lastUsed) >= forgetAfter
	})
	if !slices.Contains(v.node.VoterList().Names, v.node.Name()) {
		return
	}
	for _, name := range missing {
		err := v.join(name, now)
		if err != nil && v.pace.Due("refused") {
			v.node.Logger().Warn("nekton: cannot vote for a shard group", "group", name, "error", err)
		}
	}
}

func (v *voter) join(name string, now time.Time) error {
	if len(v.seats) >= MaxGroups {
		return fmt.Errorf("this node already votes for %d groups, which is the limit", MaxGroups)
	}
	g, err := newGroup(v.node, v.leases, Config{Name: name}, true)
	if err != nil {
		return err
	}
	v.seats[name] = &seat{group: g, lastUsed: now}
	return nil
}

// leave closes some groups, all at once because each may have to release a lease.
func (v *voter) leave(shouldLeave func(*seat) bool) {
	var closing sync.WaitGroup
	for name, s := range v.seats {
		if shouldLeave(s) {
			spawn(&closing, s.group.Close)
			delete(v.seats, name)
		}
	}
	closing.Wait()
}
